package scan

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
)

// A run ends early after runTime, or at runExpired expired values, so that its request does not
// time out. The primary looks at the clock once in clockEvery keys.
const (
	runTime    = 250 * time.Millisecond
	runExpired = 4096
	clockEvery = 64
)

// OrderedReplica is a replica that can read its keys in order.
type OrderedReplica interface {
	Replica
	// Ordered returns the committed keys from one key to below another. It also returns a function
	// that yields, in the same order, the writes that the iterator may lack, and then entries
	// without a key. Those have their data. Each key has a state that was current at some instant
	// after the call. The caller closes the iterator.
	Ordered(from, below []byte, reverse bool) (stored *storage.Iterator, recent func() storage.Entry, err error)
}

// runQuery asks a primary for the first keys of a span in some of its partitions.
type runQuery struct {
	span       span
	partitions []int
	room       room
	keysOnly   bool
}

// run is the answer to a [runQuery].
type run struct {
	Items []api.ScanItem
	// Next is the first key that was not read, which may be a deleted one. It is nil at the end of
	// the span.
	Next []byte
}

// localRun answers a query for partitions whose primary is this node. It reads no value that
// it does not return. The error wraps [engine.ErrNotServing] if the caller should retry.
func (sc *Scanner) localRun(ctx context.Context, q runQuery) (run, error) {
	c := sc.core
	readers := make([]*reader, len(q.partitions))
	var opening errgroup.Group // the partitions wait for their commits together
	for i, id := range q.partitions {
		r := &reader{id: id, order: q.span}
		if local := c.Replicas.Replica(id); local != nil {
			r.replica = local
		}
		readers[i] = r
		opening.Go(func() error { return r.explain(c, r.open(ctx)) })
	}
	defer func() {
		for _, r := range readers {
			r.close()
		}
	}()
	if err := opening.Wait(); err != nil {
		return run{}, err
	}
	var result run
	m, left, began, expired := newMerge(q.span, readers), q.room, time.Now(), 0
	for steps := 1; m.more(); steps++ {
		r := m.top()
		e := r.entry()
		if left.items == 0 || expired == runExpired || steps%clockEvery == 0 && time.Since(began) > runTime {
			break
		}
		if !e.Deleted && e.Expires != 0 && e.Expires <= r.clock {
			r.expired, expired = append(r.expired, e.Key), expired+1
		} else if !e.Deleted {
			size := len(r.head())
			if !q.keysOnly {
				size += e.Size
			}
			if !left.take(size) {
				break
			}
			item, err := r.item(q.keysOnly)
			if err != nil {
				return run{}, r.explain(c, err)
			}
			result.Items = append(result.Items, item)
		}
		if err := r.advance(); err != nil {
			return run{}, r.explain(c, err)
		}
		m.moved()
	}
	if m.more() {
		result.Next = m.top().head()
	}
	var expiring errgroup.Group
	for _, r := range readers {
		if len(r.expired) > 0 {
			expiring.Go(func() error { return r.explain(c, expire(ctx, r.replica, r.epoch, r.expired)) })
		}
	}
	return result, expiring.Wait()
}

// reader reads the keys of one partition in order, including deleted and expired ones.
type reader struct {
	id      int
	order   span
	replica OrderedReplica
	// clock and epoch are as in [scan]. expired are the keys that had expired at that clock.
	clock, epoch uint64
	expired      [][]byte

	stored *storage.Iterator
	recent func() storage.Entry
	// old and fresh are the next entries of stored and recent. first is below 0 if fresh comes
	// first, and 0 if fresh replaces old.
	old, fresh storage.Entry
	first      int
}

func (r *reader) open(ctx context.Context) (err error) {
	if r.replica == nil {
		return engine.ErrNotServing
	}
	if r.clock, r.epoch, err = r.replica.Settle(ctx, r.order.prefix()); err != nil {
		return err
	}
	below := command.StoredKey(r.order.database, r.order.hi)
	if len(r.order.hi) == 0 {
		below = above(below)
	}
	if r.stored, r.recent, err = r.replica.Ordered(command.StoredKey(r.order.database, r.order.lo), below, r.order.reverse); err != nil {
		return err
	}
	if err := r.advance(); err != nil {
		return err
	}
	return r.replica.ConfirmPrimary(ctx, r.epoch)
}

func (r *reader) close() {
	if r.stored != nil {
		r.stored.Close()
	}
}

// advance moves to the next key.
func (r *reader) advance() (err error) {
	if r.first <= 0 {
		r.fresh = r.recent()
	}
	if r.first >= 0 {
		r.old, err = r.stored.Next()
	}
	switch {
	case r.fresh.Key == nil:
		r.first = 1
	case r.old.Key == nil:
		r.first = -1
	default:
		r.first = r.order.compare(r.fresh.Key, r.old.Key)
	}
	return err
}

func (r *reader) entry() *storage.Entry {
	if r.first <= 0 {
		return &r.fresh
	}
	return &r.old
}

func (r *reader) head() []byte {
	_, key, _ := command.SplitKey(r.entry().Key)
	return key
}

// item returns the current key, which has a value.
func (r *reader) item(keysOnly bool) (item api.ScanItem, err error) {
	e := r.entry()
	item = api.ScanItem{Database: r.order.database, Key: r.head(), Version: command.Version(partition.Position{Epoch: e.Epoch, LSN: e.LSN})}
	if e.Expires != 0 {
		item.TTL = int64(e.Expires - r.clock)
	}
	switch {
	case keysOnly:
	case r.first <= 0:
		item.Value = e.Data
	default:
		item.Value, err = r.stored.Data(*e)
	}
	return item, err
}

// explain adds the partition to an error, which may be nil.
func (r *reader) explain(c *core.Core, err error) error {
	switch {
	case err == nil, errors.As(err, new(*api.Error)):
		return err
	case errors.Is(err, engine.ErrNotServing), errors.Is(err, storage.ErrOutdated):
		return fmt.Errorf("partition-%d: the primary %s accepts no requests now: %w", r.id, c.ID, engine.ErrNotServing)
	default:
		return api.Errorf(api.CodeUnavailable, "partition-%d: %v", r.id, err)
	}
}
