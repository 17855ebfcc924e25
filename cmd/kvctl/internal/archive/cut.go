package archive

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// idleTimeout is how long a run looks for a moment without writes, in a cluster that cannot order them.
const idleTimeout = 5 * time.Second

// ErrNoCut is returned if the cluster cannot say which writes it had at one moment.
var ErrNoCut = errors.New("the cluster cannot provide a snapshot of one moment")

// errBeforeOrderedCuts returns an [ErrNoCut] for a cluster with nodes of protocol 6.
func errBeforeOrderedCuts(fix string) error {
	return fmt.Errorf("%w, because it has nodes of a release before 0.7.0: %s, or use the kvctl of that release", ErrNoCut, fix)
}

// checkCut fails before anything is copied if the cluster gives no cut.
func (r *run) checkCut(ctx context.Context) error {
	if _, err := r.takeCut(ctx); err != nil {
		return err
	}
	// What the cluster has may have changed with its protocol, since the run has connected.
	source, err := bulk.Connect(ctx, r.cluster.Client)
	if err != nil {
		return err
	}
	r.source = source
	return nil
}

// takeCut returns the positions that all logs had at one moment during the call.
//
// Before protocol 7, each primary reads its positions at another time. They are still those of one moment
// if no log has grown by the time of a second reading.
func (c *copier) takeCut(ctx context.Context) ([]api.LogPosition, error) {
	for began := time.Now(); time.Since(began) < idleTimeout; {
		cut, err := c.askCut(ctx)
		if err != nil || cut.Ordered {
			return cut.Positions, err
		}
		later, err := c.logEnds(ctx)
		if err != nil || slices.Equal(cut.Positions, later) {
			return later, err
		}
	}
	return nil, errBeforeOrderedCuts("stop the clients that write, upgrade all nodes")
}

func (c *copier) askCut(ctx context.Context) (cut api.Cut, err error) {
	err = c.cluster.OutlastLarge(ctx, func() error { return c.cluster.Call(ctx, http.MethodGet, kvwire.PathCut, nil, &cut) })
	switch {
	case errors.Is(err, api.ErrUnavailable) && ctx.Err() == nil:
		return cut, fmt.Errorf("%w: %w", ErrNoCut, err)
	case err == nil && len(cut.Positions) != c.source.Partitions:
		return cut, fmt.Errorf("the response to %s has %d partitions, and the cluster has %d: is the endpoint a node?", kvwire.PathCut, len(cut.Positions), c.source.Partitions)
	default:
		return cut, err
	}
}

// logEnds returns the last committed position of each partition.
func (c *copier) logEnds(ctx context.Context) ([]api.LogPosition, error) {
	ends := make([]api.LogPosition, c.source.Partitions)
	open := make([]api.LogRange, len(ends))
	for p := range open {
		open[p].Partition = p
	}
	for len(open) > 0 {
		logs, err := c.askChanges(ctx, open)
		if err != nil {
			return nil, err
		}
		for _, l := range logs {
			ends[l.Partition] = l.Reached
		}
		open = slices.DeleteFunc(open, func(want api.LogRange) bool { return ends[want.Partition] != api.LogPosition{} })
	}
	return ends, nil
}

// reachCut takes a cut, and reads the changes up to it. It sets AtCut unless a log lacks some.
func (r *run) reachCut(ctx context.Context) (err error) {
	var moment time.Time
	if !r.SplitTransactions {
		moment = r.source.Now()
		cut, err := r.takeCut(ctx)
		if err != nil {
			return err
		}
		if err := r.readLogs(ctx, cut); err != nil || r.missing() >= 0 {
			return err
		}
		if err := r.flush(ctx); err != nil {
			return err
		}
	}
	if r.manifest.Epoch, err = highestEpoch(ctx, r.cluster); err != nil {
		return err
	}
	r.manifest.Moment = moment
	r.manifest.SplitTransactions = r.SplitTransactions && !r.manifest.DB
	r.unfinished.AtCut = true
	return nil
}
