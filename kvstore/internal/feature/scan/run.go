package scan

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// A run ends early after runTime, or at runExpired expired values, so that its request does not
// time out. The node looks at the clock once in clockEvery keys.
const (
	runTime    = 250 * time.Millisecond
	runExpired = 4096
	clockEvery = 64
)

// runQuery asks a node for the first keys of a span in some of its partitions.
type runQuery struct {
	span       span
	partitions []int
	room       room
	keysOnly   bool
}

// run is the answer to a [runQuery]. Nodes exchange it in the format of package gob.
//
// Invariant: Items has every key of the partitions from the start of the span to before Next, in the
// order of the span.
type run struct {
	Items []api.ScanItem
	// Next is the first key that was not read, which may be a deleted one. It is nil at the end of
	// the span.
	Next []byte
}

// errNeedsPrimary says that a follower cannot read a run by itself.
var errNeedsPrimary = fmt.Errorf("this node is not the primary of all partitions: %w", engine.ErrNotServing)

// localRun reads a run from replicas on this node. It reads no value that it does not return. The error
// wraps [engine.ErrNotServing] if the caller should retry.
func (sc *Scanner) localRun(ctx context.Context, q runQuery) (run, error) {
	result, err := sc.runFrom(ctx, q, openClean)
	if err == nil {
		return result, nil
	}
	for _, partition := range q.partitions {
		if r := sc.core.Replicas.Replica(partition); r == nil || r.Serving() == 0 {
			return run{}, fmt.Errorf("partition-%d on %s: %w", partition, sc.core.ID, errNeedsPrimary)
		}
	}
	return sc.runFrom(ctx, q, openSettled)
}

// opener opens all readers of a run.
type opener func(ctx context.Context, readers []*reader, s span) error

func openClean(ctx context.Context, readers []*reader, s span) (err error) {
	for _, r := range readers {
		r.view, err = r.replica.CleanView(s.prefix())
		if err != nil {
			return err
		}
		if err := r.open(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func openSettled(ctx context.Context, readers []*reader, s span) error {
	var opening errgroup.Group // the partitions wait for their commits together
	for _, r := range readers {
		opening.Go(func() (err error) {
			r.view, err = r.replica.Settle(ctx, s.prefix())
			if err == nil {
				err = r.open(ctx, s)
			}
			return r.explain(err)
		})
	}
	return opening.Wait()
}

// runFrom is one attempt of [Scanner.localRun].
func (sc *Scanner) runFrom(ctx context.Context, q runQuery, open opener) (run, error) {
	readers := make([]*reader, len(q.partitions))
	for i, id := range q.partitions {
		readers[i] = &reader{node: sc.core.ID, replica: sc.core.Replicas.Replica(id)}
		if readers[i].replica == nil {
			return run{}, errNeedsPrimary
		}
	}
	defer func() {
		for _, r := range readers {
			r.close()
		}
	}()
	if err := open(ctx, readers, q.span); err != nil {
		return run{}, err
	}

	result, err := mergePartitions(q, readers)
	if err != nil {
		return run{}, err
	}

	var expiring errgroup.Group
	for _, r := range readers {
		if len(r.expired) > 0 {
			expiring.Go(func() error { return r.explain(r.view.DeleteExpired(ctx, r.expired)) })
		}
	}
	return result, expiring.Wait()
}

// mergePartitions fills a run. It leaves the expired keys that it has passed in the readers.
func mergePartitions(q runQuery, readers []*reader) (run, error) {
	var result run
	partitions := newMerge(q.span, readers)
	left := q.room
	began := time.Now()
	expired := 0
	for steps := 1; partitions.more(); steps++ {
		late := steps%clockEvery == 0 && time.Since(began) > runTime
		if left.items == 0 || expired == runExpired || late {
			break
		}
		r := partitions.top()
		entry := r.keys.Entry()
		exists := !entry.Deleted && !r.view.Expired(entry.Value)
		if exists {
			fits := left.take(r.size(q.keysOnly))
			if !fits {
				break
			}
			item, err := r.item(q.keysOnly)
			if err != nil {
				return run{}, r.explain(err)
			}
			result.Items = appendItem(result.Items, item, q.room.items)
		} else if !entry.Deleted {
			r.expired = append(r.expired, entry.Key)
			expired++
		}
		if err := r.keys.Next(); err != nil {
			return run{}, r.explain(err)
		}
		partitions.moved()
	}
	if partitions.more() {
		result.Next = partitions.top().nextKey()
	}
	return result, nil
}

// reader is the part of one partition in a run.
type reader struct {
	node    string
	replica *replica.Replica

	// view and keys are valid after an [opener] has succeeded.
	view replica.View
	keys *replica.Iterator
	// expired are the keys that the run has left out, and must delete.
	expired [][]byte
}

func (r *reader) open(ctx context.Context, s span) (err error) {
	from := command.StoredKey(s.database, s.lo)
	below := command.StoredKey(s.database, s.hi)
	if len(s.hi) == 0 {
		below = above(below)
	}
	r.keys, err = r.view.Range(ctx, from, below, s.reverse)
	return err
}

func (r *reader) close() {
	if r.keys != nil {
		r.keys.Close()
	}
}

func (r *reader) nextKey() []byte {
	_, key, _ := command.SplitKey(r.keys.Entry().Key)
	return key
}

// size returns the room that the current key takes in a run.
func (r *reader) size(keysOnly bool) int {
	if keysOnly || r.keys.Entry().Type.IsCollection() {
		return len(r.nextKey())
	}
	return len(r.nextKey()) + r.keys.Entry().Size
}

// item returns the current key, which has a value.
func (r *reader) item(keysOnly bool) (item api.ScanItem, err error) {
	item = scanItem(r.view, r.keys.Entry().Item)
	item.Value = nil
	if !keysOnly && item.Type == "" {
		item.Value, err = r.keys.Data()
	}
	return item, err
}

// explain adds the partition to an error, which may be nil.
func (r *reader) explain(err error) error {
	switch {
	case err == nil, errors.As(err, new(*api.Error)):
		return err
	case errors.Is(err, engine.ErrNotServing), errors.Is(err, storage.ErrOutdated):
		return fmt.Errorf("partition-%d: the primary %s accepts no requests now: %w", r.replica.ID(), r.node, engine.ErrNotServing)
	default:
		return api.Errorf(api.CodeUnavailable, "partition-%d: %v", r.replica.ID(), err)
	}
}
