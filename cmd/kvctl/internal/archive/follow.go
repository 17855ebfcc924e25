package archive

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// followEvery is how often the logs are read.
	followEvery = 500 * time.Millisecond
	// Changes are written to a file after flushEvery, or when they take flushBytes of memory.
	flushEvery = 10 * time.Second
	flushBytes = 32 << 20
	// changeOverhead is about how much memory a change takes beyond key and value.
	changeOverhead = 200
)

// identity is the same for two records if one replaces the other. Each page has its own.
func identity(r bulk.Record) string {
	if r.Piece.IsPage() {
		return fmt.Sprintf("page %d %d %d %s", r.Database, r.Piece.Generation, r.Piece.Number, r.Key)
	}
	return string(rune(r.Database)) + r.Key
}

// follower has what a [copier] has read from the logs and not yet written.
type follower struct {
	// reached is how far the log of each partition was read, or zero if it is not followed.
	reached []api.LogPosition
	// pending has the last change of each key, by partition and identity. size is its memory.
	pending []map[string]*bulk.Change
	size    int
	// flushed is when changes were last written.
	flushed time.Time
}

func newFollower(logs []Log) follower {
	f := follower{pending: make([]map[string]*bulk.Change, len(logs)), flushed: time.Now()}
	for _, l := range logs {
		f.reached = append(f.reached, l.Stored)
	}
	return f
}

// startLog notes where the log of a partition ends, before its snapshot is taken. The snapshot may
// have some later changes already. That does no harm, because a change holds the whole value.
func (c *copier) startLog(ctx context.Context, p int) error {
	logs, err := c.askChanges(ctx, []api.LogRange{{Partition: p}})
	if err != nil {
		return err
	}
	c.reached[p] = logs[0].Reached
	for _, dropped := range c.pending[p] {
		c.size -= sizeOf(dropped.Record)
	}
	c.pending[p] = nil
	return nil
}

// readLogs reads all logs that are followed, up to a cut. Without one, it reads towards their ends, but
// gives each only one more turn after [followEvery], because the ends may move faster.
func (c *copier) readLogs(ctx context.Context, cut []api.LogPosition) error {
	var open []api.LogRange
	for p, at := range c.reached {
		if want := (api.LogRange{Partition: p, After: at}); at != (api.LogPosition{}) {
			if cut != nil {
				want.Through = cut[p]
			}
			open = append(open, want)
		}
	}
	began := time.Now()
	for len(open) > 0 {
		// The flush comes first, so that the memory does not grow while the destination fails.
		if c.size >= flushBytes {
			if err := c.flush(ctx); err != nil {
				return err
			}
		}
		logs, err := c.askChanges(ctx, open)
		if err != nil {
			return err
		}
		more := map[int]bool{}
		for _, l := range logs {
			if err := c.add(l); err != nil {
				return err
			}
			more[l.Partition] = l.More
		}
		// The partitions that were served go last, so that a busy one starves no other.
		var served []api.LogRange
		open = slices.DeleteFunc(open, func(want api.LogRange) bool {
			goesOn, answered := more[want.Partition]
			want.After = c.reached[want.Partition]
			if goesOn {
				served = append(served, want)
			}
			return answered
		})
		if cut != nil || time.Since(began) < followEvery {
			open = append(open, served...)
		}
	}
	return nil
}

// askChanges returns the changes of at least one of the partitions.
func (c *copier) askChanges(ctx context.Context, ranges []api.LogRange) ([]api.LogChanges, error) {
	var answer api.ChangesAnswer
	request := api.ChangesRequest{Logs: ranges, Pieces: true}
	if c.source.HasOrderedCuts {
		request.Prefix = []byte(c.prefix)
		request.Databases = c.databases
	}
	if err := c.cluster.Call(ctx, http.MethodPost, kvwire.PathChanges, request, &answer); err != nil {
		return nil, fmt.Errorf("read the changes during the backup: %w", err)
	}
	if len(answer.Logs) == 0 || slices.ContainsFunc(answer.Logs, func(l api.LogChanges) bool { return l.Partition < 0 || l.Partition >= len(c.reached) }) {
		return nil, fmt.Errorf("the response to %s does not contain the requested partitions: is the endpoint a node?", kvwire.PathChanges)
	}
	return answer.Logs, nil
}

// add takes the next changes of a partition. If they are gone, its log is not followed any more.
func (c *copier) add(l api.LogChanges) error {
	p, now := l.Partition, c.source.Now()
	if c.pending[p] == nil && len(l.Changes) > 0 {
		c.pending[p] = map[string]*bulk.Change{}
	}
	selections := c.selections()
	for _, logged := range l.Changes {
		record, err := bulk.RecordOf(logged, now)
		if !slices.ContainsFunc(selections, func(keys bulk.Selection) bool { return keys.Has(record) }) {
			continue
		}
		if err != nil {
			return err
		}
		id := identity(record)
		if old, ok := c.pending[p][id]; ok {
			c.size -= sizeOf(old.Record)
		}
		c.pending[p][id] = &bulk.Change{Partition: p, Deleted: logged.Deleted, Record: record}
		c.size += sizeOf(record)
	}
	c.reached[p] = l.Reached // only now, so that a retry after an error skips no change
	return nil
}

func sizeOf(r bulk.Record) int { return len(r.Key) + r.Bytes() + changeOverhead }

// flush writes the pending changes to a file.
func (c *copier) flush(ctx context.Context) error {
	var files []File
	if c.size > 0 {
		f, err := writeLines(ctx, c.to, c.folder+"changes", c.source.Now(), changeLines, func(yield func(bulk.Change, error) bool) {
			for _, changes := range c.pending {
				for _, last := range changes {
					if !yield(*last, nil) {
						return
					}
				}
			}
		})
		if err != nil {
			return err
		}
		files = append(files, f)
	}
	clear(c.pending)
	c.size, c.flushed = 0, time.Now()
	return c.afterFlush(ctx, files)
}
