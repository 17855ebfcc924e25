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

const (
	// followEvery is how often a run reads the logs.
	followEvery = 500 * time.Millisecond
	// Changes are written to a file after flushEvery, or when they take flushBytes of memory.
	flushEvery = 10 * time.Second
	flushBytes = 32 << 20
	// changeOverhead is about how much memory a change takes beyond key and value.
	changeOverhead = 200
)

// change is a line in a file with changes.
type change struct {
	Partition int  `json:"partition"`
	Deleted   bool `json:"deleted,omitempty"`
	bulk.JSON
}

// identity is the same for two records if one replaces the other. Each page has its own.
func identity(r bulk.Record) string {
	if r.Piece.IsPage() {
		return fmt.Sprintf("page %d %d %d %s", r.Database, r.Piece.Generation, r.Piece.Number, r.Key)
	}
	return string(rune(r.Database)) + r.Key
}

// follower has what a run has read from the logs and not yet written.
type follower struct {
	// reached is how far the log of each partition was read, or zero if it is not followed.
	reached []api.LogPosition
	// pending has the last change of each key, by partition and identity. size is its memory.
	pending []map[string]change
	size    int
	// flushed is when changes were last written.
	flushed time.Time
}

func newFollower(logs []Log) follower {
	f := follower{pending: make([]map[string]change, len(logs)), flushed: time.Now()}
	for _, l := range logs {
		f.reached = append(f.reached, l.Stored)
	}
	return f
}

// startLog notes where the log of a partition ends, before its snapshot is taken. The snapshot may
// have some later changes already. That does no harm, because a change holds the whole value.
func (r *run) startLog(ctx context.Context, p int) error {
	var at api.LogPosition
	if !r.SplitTransactions {
		logs, err := r.askChanges(ctx, []api.LogRange{{Partition: p}})
		if err != nil {
			return err
		}
		at = logs[0].Reached
	}
	r.reached[p], r.pending[p] = at, nil
	r.unfinished.Logs[p] = Log{First: len(r.unfinished.Changes), Stored: at}
	return nil
}

// keepUp reads the logs before the nodes drop them. It outlasts a cluster that is unavailable,
// because the copy of a partition may not need the missing part.
func (r *run) keepUp(ctx context.Context) error {
	if r.SplitTransactions {
		return nil
	}
	if err := r.readLogs(ctx, nil); err != nil && !errors.Is(err, api.ErrUnavailable) {
		return err
	}
	if time.Since(r.flushed) >= flushEvery {
		return r.flush(ctx)
	}
	return nil
}

// readLogs reads all logs that are followed, up to a cut. Without one, it reads them to their ends.
func (r *run) readLogs(ctx context.Context, cut []api.LogPosition) error {
	var open []api.LogRange
	for p, at := range r.reached {
		if want := (api.LogRange{Partition: p, After: at}); at != (api.LogPosition{}) {
			if cut != nil {
				want.Through = cut[p]
			}
			open = append(open, want)
		}
	}
	for len(open) > 0 {
		logs, err := r.askChanges(ctx, open)
		if err != nil {
			return err
		}
		more := map[int]bool{}
		for _, l := range logs {
			if err := r.add(l); err != nil {
				return err
			}
			more[l.Partition] = l.More
		}
		// The partitions that were served go last, so that a busy one starves no other.
		var served []api.LogRange
		open = slices.DeleteFunc(open, func(want api.LogRange) bool {
			goesOn, answered := more[want.Partition]
			if want.After = r.reached[want.Partition]; goesOn {
				served = append(served, want)
			}
			return answered
		})
		open = append(open, served...)
		if r.size >= flushBytes {
			if err := r.flush(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// askChanges returns the changes of at least one of the partitions.
func (r *run) askChanges(ctx context.Context, ranges []api.LogRange) ([]api.LogChanges, error) {
	var answer api.ChangesAnswer
	request := api.ChangesRequest{Logs: ranges, Pieces: true}
	if r.source.HasOrderedCuts {
		request.Prefix = []byte(r.prefix)
		request.Databases = r.databases
	}
	if err := r.cluster.Call(ctx, http.MethodPost, kvwire.PathChanges, request, &answer); err != nil {
		return nil, fmt.Errorf("read the changes during the backup: %w", err)
	}
	if len(answer.Logs) == 0 || slices.ContainsFunc(answer.Logs, func(l api.LogChanges) bool { return l.Partition < 0 || l.Partition >= len(r.reached) }) {
		return nil, fmt.Errorf("the response to %s does not contain the requested partitions: is the endpoint a node?", kvwire.PathChanges)
	}
	return answer.Logs, nil
}

// add takes the next changes of a partition. If they are gone, its log is not followed any more.
func (r *run) add(l api.LogChanges) (err error) {
	p, now := l.Partition, r.source.Now()
	if r.reached[p] = l.Reached; r.pending[p] == nil && len(l.Changes) > 0 {
		r.pending[p] = map[string]change{}
	}
	selections := r.selections()
	for _, c := range l.Changes {
		record, err := bulk.RecordOf(c, now)
		if !slices.ContainsFunc(selections, func(keys bulk.Selection) bool { return keys.Has(record) }) {
			continue
		}
		if err != nil {
			return err
		}
		id := identity(record)
		if old, ok := r.pending[p][id]; ok {
			r.size -= sizeOf(old.Record())
		}
		r.pending[p][id] = change{p, c.Deleted, record.JSON()}
		r.size += sizeOf(record)
	}
	return nil
}

func sizeOf(r bulk.Record) int { return len(r.Key) + r.Bytes() + changeOverhead }

// flush writes the pending changes to a file, and saves how far the logs were read.
func (r *run) flush(ctx context.Context) error {
	if r.size > 0 {
		f, err := writeLines(ctx, r.to, "changes", r.source.Now(), changeLines, func(yield func(change, error) bool) {
			for _, changes := range r.pending {
				for _, c := range changes {
					if !yield(c, nil) {
						return
					}
				}
			}
		})
		if err != nil {
			return err
		}
		r.unfinished.Changes = append(r.unfinished.Changes, f)
	}
	for p, at := range r.reached {
		r.unfinished.Logs[p].Stored = at
	}
	clear(r.pending)
	r.size, r.flushed = 0, time.Now()
	return r.save(ctx)
}
