package node

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"sort"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// scan is a snapshot of the committed keys of one partition under a prefix. It
// consists of a snapshot of the storage and of the writes that were committed
// but not yet stored. The primary must confirm its role after taking it. Later
// pages then need no lease, because the snapshot never changes.
type scan struct {
	id      uint64
	replica *replica
	// epoch is the epoch in which the snapshot was taken. clock is the node's
	// clock from before the snapshot. Values that had expired by then are
	// absent. All writes that the snapshot lacks were evaluated at that clock or
	// later.
	epoch, clock uint64
	prefix       string // as encoded in the storage
	snapshot     *storage.ReadSnapshot
	over         []overItem
	// whole is set if the scan reads all keys and values of the partition, as a backup does.
	whole bool
}

// maxOver limits the memory that a scan uses for writes that are not yet
// stored.
const maxOver = 4 << 20

// scan takes a snapshot of the keys with the prefix, as clients write it. The
// snapshot gets the given id. It is valid only if [replica.cover] returns nil
// afterwards. The caller must close it.
func (r *replica) scan(ctx context.Context, id uint64, prefix []byte) (*scan, error) {
	s := &scan{id: id, replica: r, epoch: r.Serving(), prefix: string(command.UserKey(prefix))}
	if s.epoch == 0 {
		return nil, engine.ErrNotServing
	}
	if err := s.settle(ctx); err != nil {
		return nil, err
	}
	for {
		// The overlay must not be pruned between the two reads. Then it holds
		// every committed write that the storage snapshot lacks. It may also
		// hold newer ones.
		before := r.overlay.pruned()
		snapshot, err := r.node.storage.ReadSnapshot(r.ID())
		if err != nil {
			return nil, api.Errorf(api.CodeUnavailable, "partition-%d: %v", r.ID(), err)
		}
		over := r.overlay.under(s.prefix)
		switch {
		case over.pruned != before:
		case over.bytes > maxOver:
			if err = r.node.applier.catchUp(ctx, r); err != nil {
				snapshot.Close()
				return nil, err
			}
		default:
			s.snapshot, s.over = snapshot, over.items
			return s, nil
		}
		snapshot.Close()
	}
}

// settle reads the clock and waits until all entries that were appended before
// are committed. One of them may have extended the life of a value that has
// expired since, and the snapshot has to show that.
func (s *scan) settle(ctx context.Context) error {
	r, x := s.replica, execution{}
	r.Lock()
	s.clock = r.node.clock.Now()
	last, committed, err := r.Last(s.epoch)
	if err == nil && !committed {
		x.done = r.WaitFor(last, nil)
	}
	r.Unlock()
	if err != nil || committed {
		return err
	}
	return r.await(ctx, x)
}

func (s *scan) close() { s.snapshot.Close() }

// page returns up to limit items, starting at from, and the key where the next
// page starts, or nil at the end. With keysOnly, the items have no values. Expired
// values are deleted before they are left out. The error is engine.ErrNotServing if that
// is impossible because the snapshot's epoch has ended, or if the snapshot is outdated.
func (s *scan) page(ctx context.Context, from []byte, limit int, keysOnly bool) (items []api.ScanItem, next []byte, err error) {
	items = []api.ScanItem{}
	var expired []api.ScanItem
	size := 0
	err = s.merge(ctx, command.UserKey(from), keysOnly, func(key []byte, item command.Item) bool {
		key, _ = command.ClientKey(key)
		if keysOnly {
			item.Data = nil
		}
		count := len(items) + len(expired)
		if size += len(key) + len(item.Data); count == limit || count > 0 && size > api.MaxScanBytes {
			next = key
			return false
		}
		i := api.ScanItem{Key: key, Value: item.Data, Version: command.Version(item.Version)}
		switch {
		case item.Expires == 0:
			items = append(items, i)
		case item.Expires > s.clock:
			i.TTL = int64(item.Expires - s.clock)
			items = append(items, i)
		default:
			i.Value = nil
			expired = append(expired, i)
		}
		return true
	})
	if err == nil && s.whole {
		err = s.checkKeys(ctx, next)
	}
	if errors.Is(err, storage.ErrCorrupt) && len(items) > 0 && len(expired) == 0 {
		// The client gets what can be read, and the error with the next page.
		return items, append(bytes.Clone(items[len(items)-1].Key), 0), nil
	}
	if err != nil {
		return nil, nil, s.readError(err)
	}
	if len(expired) > 0 {
		err = s.expire(ctx, expired)
	}
	return items, next, err
}

// checkKeys counts the stored keys before the next page. After the last page, it returns an
// error if the storage has lost some.
func (s *scan) checkKeys(ctx context.Context, next []byte) error {
	if next != nil {
		next = command.UserKey(next)
	}
	return s.snapshot.CheckKeys(ctx, next)
}

// readError returns the error to report if a page cannot be read.
func (s *scan) readError(err error) error {
	switch {
	case errors.Is(err, storage.ErrOutdated):
		return engine.ErrNotServing
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return api.Errorf(api.CodeUnavailable, "partition-%d: the page was not read in time", s.replica.ID())
	default:
		return api.Errorf(api.CodeUnavailable, "partition-%d: %v", s.replica.ID(), err)
	}
}

// merge calls f for each item, starting at from, until f returns false.
func (s *scan) merge(ctx context.Context, from []byte, keysOnly bool, f func(key []byte, item command.Item) bool) error {
	over := s.over[sort.Search(len(s.over), func(i int) bool { return s.over[i].key >= string(from) }):]
	full := false
	// through calls f for the items in memory up to and including the key. It
	// reports whether one of them has this key, because that item replaces the
	// stored one.
	through := func(key []byte, all bool) (there bool) {
		for !full && !there && len(over) > 0 && (all || over[0].key <= string(key)) {
			there = over[0].key == string(key) && !all
			if over[0].item.Found {
				full = !f([]byte(over[0].key), over[0].item)
			}
			over = over[1:]
		}
		return there
	}
	err := s.snapshot.Items([]byte(s.prefix), from, keysOnly, func(i storage.Item) bool {
		if !through(i.Key, false) && !full {
			full = !f(i.Key, command.Item{Found: true, Data: i.Data, Expires: i.Expires, Version: partition.Position{Epoch: i.Epoch, LSN: i.LSN}})
		}
		return !full && ctx.Err() == nil
	})
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	through(nil, true)
	return nil
}

// expire deletes values that had expired when the snapshot was taken, unless
// they were overwritten since. Then it is correct that the snapshot omits them.
// While the epoch lasts, every write that the snapshot lacks was evaluated at a
// clock at which these values had already expired.
func (s *scan) expire(ctx context.Context, values []api.ScanItem) error {
	begun, err := s.beginExpiry(ctx, values)
	if err != nil {
		return err
	}
	for i := range begun {
		x := &begun[i]
		if x.done != nil {
			if err := s.replica.await(ctx, *x); err != nil {
				return err
			}
		}
		if _, err := x.Answer(); !errors.Is(err, api.ErrConditionFailed) {
			return api.Errorf(api.CodeUnavailable, "partition-%d: key %q has expired and cannot be deleted: %v", s.replica.ID(), values[i].Key, err)
		}
	}
	if s.replica.Serving() != s.epoch {
		return engine.ErrNotServing
	}
	return nil
}

// beginExpiry starts the deletions, and sends them together.
func (s *scan) beginExpiry(ctx context.Context, values []api.ScanItem) ([]execution, error) {
	var o engine.Outbox
	defer s.replica.node.Flush(&o)
	begun := make([]execution, len(values))
	for i, v := range values {
		var err error
		b := api.Batch{Commands: []api.Command{{Op: api.OpGet, Key: v.Key, If: api.IfVersion, Version: v.Version}}}
		if _, begun[i], err = s.replica.begin(ctx, &o, b, caller{mayWait: true}); err != nil {
			return nil, err
		}
	}
	return begun, nil
}

// has reports whether the snapshot was taken for this prefix.
func (s *scan) has(prefix []byte) bool { return s.prefix == string(command.UserKey(prefix)) }

// name returns the ID of the snapshot that clients see.
func (s *scan) name() string { return strconv.FormatUint(s.id, 36) }
