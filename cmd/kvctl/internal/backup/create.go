package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Options are the options of [Create].
type Options struct {
	// BytesPerSecond is MinRate or more, or 0 for no limit. It does not limit the changes.
	BytesPerSecond int64
	// Users adds the users, with the hashes of their tokens.
	Users bool
	// SplitTransactions takes no cut, so the backup may have half a transaction.
	SplitTransactions bool
	// Progress is called after each partition.
	Progress func(Manifest)
	// Warn receives the reason why a partition is copied again, and what is left to the operator.
	Warn func(message string)
}

// run is one call of [Create].
type run struct {
	Options
	cluster Cluster
	source  *bulk.Cluster
	to      Place
	limit   *rate.Limiter

	// The manifest has all files here, and no Unfinished. [run.save] puts both together.
	manifest   Manifest
	unfinished Unfinished
	// saved is the checksum of the manifest in the place.
	saved string
	// upgraded is set once source is from a time when the cluster had transactions.
	upgraded bool
	// copying is the partition that is being copied, or -1.
	copying int
	// copies counts how often this run has copied each partition.
	copies []int
	follower
}

// Create writes a backup, or continues one that was interrupted.
//
// It copies one partition after the other. If no transaction across partitions commits meanwhile,
// that is the backup. Otherwise it follows the logs of the copied partitions, ends at an [api.Cut],
// and merges the changes into the files. If a log does not reach back far enough, it copies that
// partition again.
func Create(ctx context.Context, c Cluster, to Place, o Options) error {
	r, err := begin(ctx, c, to, o)
	if err != nil {
		return err
	}
	if o.Users {
		if r.manifest.Users, err = writeUsers(ctx, c, to); err != nil {
			return err
		}
	}
	if !r.unfinished.AtCut {
		if err := r.copyAll(ctx); err != nil {
			return err
		}
	}
	if err := r.mergeAll(ctx); err != nil {
		return err
	}
	if err := r.write(ctx, r.manifest); err != nil {
		return err
	}
	r.remove(ctx, r.unfinished.Changes...)
	o.Progress(r.manifest)
	return nil
}

// begin returns a run that continues what the place has.
func begin(ctx context.Context, c Cluster, to Place, o Options) (*run, error) {
	source, err := bulk.Connect(ctx, c.Client)
	if err != nil {
		return nil, err
	}
	r := &run{Options: o, cluster: c, source: source, to: to, limit: rate.NewLimiter(rate.Inf, 0), copying: -1, copies: make([]int, source.Partitions)}
	if o.BytesPerSecond > 0 {
		r.limit = rate.NewLimiter(rate.Limit(o.BytesPerSecond), int(max(o.BytesPerSecond, api.MaxKeyBytes+api.MaxValueBytes)))
	}
	m, err := readManifest(ctx, to)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		m = Manifest{Format: format, Cluster: source.UUID, Partitions: source.Partitions}
	case err != nil:
		return nil, err
	case m.Cluster != source.UUID || m.Partitions != source.Partitions:
		return nil, fmt.Errorf("%s has a backup of another cluster, %s: choose another place", to, m.Cluster)
	case len(m.Files) == m.Partitions:
		return nil, fmt.Errorf("%s has a complete backup: choose another place", to)
	}
	if err := r.load(ctx, m); err != nil {
		return nil, err
	}
	if o.SplitTransactions && !r.unfinished.AtCut {
		r.manifest.Mark, r.unfinished.Following = "", false
		for p := range r.unfinished.Logs {
			r.unfinished.Logs[p] = Log{First: len(r.unfinished.Changes)}
		}
	}
	r.follower = newFollower(r.unfinished.Logs)
	return r, nil
}

// copyAll ends when all files, together with their changes, hold each transaction wholly or not at all.
func (r *run) copyAll(ctx context.Context) error {
	tick := time.NewTicker(followEvery)
	defer tick.Stop()
	if _, err := r.takeCut(ctx); err != nil {
		return err
	}
	for !r.unfinished.AtCut {
		for p := r.missing(); p >= 0; p = r.missing() {
			if err := r.copyPartition(ctx, p, tick.C); err != nil {
				return err
			}
		}
		if err := r.reachCut(ctx); err != nil {
			return err
		}
	}
	return nil
}

// missing returns the next partition to copy, or -1. Those without a file come first, because
// a fault that outdates a file may well outdate it again.
func (r *run) missing() int {
	switch {
	case len(r.manifest.Files) < r.manifest.Partitions:
		return len(r.manifest.Files)
	case r.unfinished.Following:
		return slices.Index(r.reached, api.LogPosition{})
	default:
		return -1
	}
}

// takeCut asks for a cut. The run begins to follow the logs if its mark shows a transaction.
func (r *run) takeCut(ctx context.Context) (cut api.Cut, err error) {
	if r.SplitTransactions {
		return cut, nil
	}
	err = r.cluster.Call(ctx, http.MethodGet, api.PathCut, nil, &cut)
	switch {
	case errors.Is(err, api.ErrUnavailable) && ctx.Err() == nil:
		return cut, fmt.Errorf("%w; if the cluster cannot finish its transactions, --split-transactions makes a backup that may have half of one", err)
	case err != nil && !errors.Is(err, api.ErrNotFound): // a release lacks the route, and the transactions
		return cut, err
	case len(r.manifest.Files) == 0 && r.copying < 0:
		r.manifest.Mark = cut.Mark
	case cut.Mark != r.manifest.Mark:
		r.manifest.Mark, r.unfinished.Following = "", true
	}
	if cut.Mark != "" && !r.upgraded {
		// What the cluster has may have changed with its protocol, since the run has connected.
		source, err := bulk.Connect(ctx, r.cluster.Client)
		if err != nil {
			return cut, err
		}
		r.source, r.upgraded = source, true
	}
	return cut, nil
}

// copyPartition writes the file of a partition. Meanwhile, it keeps up with the cluster at each tick.
func (r *run) copyPartition(ctx context.Context, p int, tick <-chan time.Time) error {
	again := p < len(r.manifest.Files)
	if r.copies[p]++; r.copies[p] > bulk.SnapshotAttempts {
		return fmt.Errorf("partition %d was copied %d times, and each time the log had dropped its later changes: repeat the command when the cluster has fewer writes or moves, or raise LOG_RETAIN_BYTES", p, bulk.SnapshotAttempts)
	}
	if again {
		r.Warn(fmt.Sprintf("partition %d is copied again: transactions may have changed it, and the changes since its copy are not known", p))
	}
	if err := r.startLog(ctx, p); err != nil {
		return err
	}
	r.copying = p
	f, err := r.writeAndKeepUp(ctx, p, tick)
	if err != nil {
		return err
	}
	if r.copying = -1; again {
		return r.replace(ctx, p, f)
	}
	r.manifest.Files = append(r.manifest.Files, f)
	if err := r.save(ctx); err != nil {
		return err
	}
	if len(r.manifest.Files) < r.manifest.Partitions {
		r.Progress(r.manifest)
	}
	return nil
}

// writeAndKeepUp writes a partition on a goroutine of its own. Only the caller's goroutine changes the run.
func (r *run) writeAndKeepUp(ctx context.Context, p int, tick <-chan time.Time) (f File, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	source, written := r.source, make(chan struct{})
	go func() {
		defer close(written)
		f, err = writePartition(ctx, source, r.to, p, r.limit)
	}()
	for {
		select {
		case <-written:
			return f, err
		case <-tick:
			if failure := r.keepUp(ctx); failure != nil {
				cancel()
				<-written
				return File{}, failure
			}
		}
	}
}

// writePartition writes a snapshot of a partition to a new file.
func writePartition(ctx context.Context, c *bulk.Cluster, to Place, partition int, limit *rate.Limiter) (f File, err error) {
	for range bulk.SnapshotAttempts {
		f, err = writeLines(ctx, to, partitionName(partition), c.Now(), func(yield func(bulk.JSON, error) bool) {
			for r, err := range c.Snapshot(ctx, partition, "") {
				if err == nil {
					err = limit.WaitN(ctx, len(r.Key)+len(r.Value))
				}
				if !yield(r.JSON(), err) {
					return
				}
			}
		})
		if !errors.Is(err, api.ErrSnapshotGone) {
			return f, err
		}
	}
	return f, fmt.Errorf("partition %d was read %d times, and each time its snapshot ended too early: nodes restart, partitions move, or a disk is nearly full; repeat the command later, or allow a higher rate: %w", partition, bulk.SnapshotAttempts, err)
}

// reachCut takes a cut, and reads the changes up to it. It sets AtCut unless a log lacks some.
func (r *run) reachCut(ctx context.Context) (err error) {
	cut, err := r.takeCut(ctx)
	if err != nil {
		return err
	}
	if r.unfinished.Following {
		if len(cut.Positions) != r.manifest.Partitions {
			return fmt.Errorf("the cluster has sent a cut of %d partitions, and has %d: repeat the command when all nodes run the same release", len(cut.Positions), r.manifest.Partitions)
		}
		if err := r.readLogs(ctx, cut.Positions); err != nil || r.missing() >= 0 {
			return err
		}
		if err := r.flush(ctx); err != nil {
			return err
		}
	}
	if r.manifest.Epoch, err = highestEpoch(ctx, r.cluster); err != nil {
		return err
	}
	r.manifest.Mark, r.unfinished.AtCut = cut.Mark, true
	return nil
}
