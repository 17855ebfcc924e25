package scan

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sort"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Replica is this node's copy of a partition. The [engine.State] of each replica implements
// it. Keys are encoded as in the storage.
type Replica interface {
	ID() uint32
	Serving() uint64
	// Settle reads the clock, and waits until all entries that were appended before are
	// committed. It also waits for the transactions that have locked keys whose names have the
	// prefix. It returns [engine.ErrNotServing] unless the replica serves.
	Settle(ctx context.Context, prefix []byte) (clock, epoch uint64, err error)
	// ReadSnapshot returns a snapshot of the storage, and the committed writes with the prefix
	// that it may lack, sorted by key. The caller closes the snapshot.
	ReadSnapshot(ctx context.Context, prefix []byte) (*storage.ReadSnapshot, []storage.Write, error)
	// DeleteExpired deletes those of the keys that have expired. It waits until everything
	// that it has appended or seen is committed.
	DeleteExpired(ctx context.Context, keys [][]byte) error
	// ConfirmPrimary returns nil if the replica was the only primary, in the given epoch, at
	// some instant after the call.
	ConfirmPrimary(ctx context.Context, epoch uint64) error
}

// scan is a snapshot of the committed keys of one partition under a prefix. It
// consists of a snapshot of the storage and of the writes that were committed
// but not yet stored. The primary must confirm its role after taking it. Later
// pages then need no lease, because the snapshot never changes.
type scan struct {
	id      uint64
	replica Replica
	// epoch is the epoch in which the snapshot was taken. clock is the node's
	// clock from before the snapshot. Values that had expired by then are
	// absent. All writes that the snapshot lacks were evaluated at that clock or
	// later.
	epoch, clock uint64
	// database may be [api.AllDatabases].
	database int
	prefix   []byte
	snapshot *storage.ReadSnapshot
	over     []storage.Write
	// whole is set if the scan reads all keys and values of the partition, as a backup does.
	whole bool
}

// begin takes a snapshot of the keys with the prefix, as clients write it. The snapshot is
// valid only if [Replica.ConfirmPrimary] returns nil afterwards. The caller must close it.
func begin(ctx context.Context, r Replica, database int, prefix []byte) (s *scan, err error) {
	s = &scan{id: 1 + rand.Uint64N(1<<63), replica: r, database: database, prefix: bytes.Clone(prefix)}
	var under []byte
	if database != api.AllDatabases {
		under = command.StoredKey(database, prefix)
	}
	// An uncommitted entry may have extended the life of a value that has expired since, and
	// the snapshot has to show that.
	if s.clock, s.epoch, err = r.Settle(ctx, prefix); err == nil {
		s.snapshot, s.over, err = r.ReadSnapshot(ctx, under)
	}
	return s, err
}

// Each calls f for the committed keys with a prefix in database 0, in order, until f returns false. It leaves
// no snapshot behind. It does not confirm the primary, so another node may have later writes.
func Each(ctx context.Context, r Replica, prefix []byte, f func(api.ScanItem) bool) error {
	s, err := begin(ctx, r, 0, prefix)
	if err != nil {
		return err
	}
	defer s.close()
	for from, limit := command.UserKey(prefix), 8; from != nil; limit = min(4*limit, api.MaxScanItems) {
		var items []api.ScanItem
		if items, from, err = s.page(ctx, from, limit, false); err != nil {
			return err
		}
		for _, item := range items {
			if !f(item) {
				return nil
			}
		}
	}
	return nil
}

func (s *scan) close() { s.snapshot.Close() }

// page returns up to limit items, starting at from, and the key where the next
// page starts, or nil at the end. Both are encoded as in the storage. With keysOnly, the items have no values. Expired
// values are deleted before they are left out. The error is engine.ErrNotServing if that
// is impossible because the snapshot's epoch has ended, or if the snapshot is outdated.
func (s *scan) page(ctx context.Context, from []byte, limit int, keysOnly bool) (items []api.ScanItem, next []byte, err error) {
	items = []api.ScanItem{}
	var expired [][]byte
	size := 0
	err = s.merge(ctx, from, keysOnly, func(item storage.Item) bool {
		database, key, _ := command.SplitKey(item.Key)
		if keysOnly {
			item.Data = nil
		}
		count := len(items) + len(expired)
		if size += len(key) + len(item.Data); count == limit || count > 0 && size > api.MaxScanBytes {
			next = item.Key
			return false
		}
		i := api.ScanItem{Database: database, Key: key, Value: item.Data, Version: command.Version(partition.Position{Epoch: item.Epoch, LSN: item.LSN})}
		switch {
		case item.Expires == 0:
			items = append(items, i)
		case item.Expires > s.clock:
			i.TTL = int64(item.Expires - s.clock)
			items = append(items, i)
		default:
			expired = append(expired, item.Key)
		}
		return true
	})
	if err == nil && s.whole {
		err = s.snapshot.CheckKeys(ctx, next) // after the last page, it notices lost keys
	}
	if errors.Is(err, storage.ErrCorrupt) && len(items) > 0 && len(expired) == 0 {
		// The client gets what can be read, and the error with the next page.
		last := items[len(items)-1]
		return items, append(command.StoredKey(last.Database, last.Key), 0), nil
	}
	if err != nil {
		return nil, nil, s.readError(err)
	}
	if len(expired) > 0 {
		err = expire(ctx, s.replica, s.epoch, expired)
	}
	return items, next, err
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
func (s *scan) merge(ctx context.Context, from []byte, keysOnly bool, f func(storage.Item) bool) error {
	for database := range api.Databases {
		prefix := command.StoredKey(database, s.prefix)
		if prefix[0] < from[0] || s.database != database && s.database != api.AllDatabases {
			continue
		}
		if full, err := s.mergeUnder(ctx, prefix, from, keysOnly, f); full || err != nil {
			return err
		}
	}
	return nil
}

// mergeUnder is merge for one prefix of stored keys. It reports whether f has returned false.
func (s *scan) mergeUnder(ctx context.Context, prefix, from []byte, keysOnly bool, f func(storage.Item) bool) (full bool, err error) {
	over := s.over[sort.Search(len(s.over), func(i int) bool {
		return bytes.Compare(s.over[i].Op.Key, from) >= 0 && bytes.Compare(s.over[i].Op.Key, prefix) >= 0
	}):]
	over = over[:sort.Search(len(over), func(i int) bool { return !bytes.HasPrefix(over[i].Op.Key, prefix) })]
	// through calls f for the items in memory up to and including the key. It
	// reports whether one of them has this key, because that item replaces the
	// stored one.
	through := func(key []byte, all bool) (there bool) {
		for !full && !there && len(over) > 0 && (all || bytes.Compare(over[0].Op.Key, key) <= 0) {
			w := &over[0]
			there = bytes.Equal(w.Op.Key, key) && !all
			if w.Op.Kind == effect.Set {
				full = !f(storage.Item{Key: w.Op.Key, Value: storage.Value{Data: w.Op.Value, Epoch: w.Epoch, LSN: w.LSN, Expires: w.Op.Expires}})
			}
			over = over[1:]
		}
		return there
	}
	err = s.snapshot.Items(prefix, from, keysOnly, func(i storage.Item) bool {
		if !through(i.Key, false) && !full {
			full = !f(i)
		}
		return !full && ctx.Err() == nil
	})
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return full, err
	}
	through(nil, true)
	return full, nil
}

// expire deletes values that had expired when the snapshot was taken, unless
// they were overwritten since. Then it is correct that the snapshot omits them.
// While the epoch lasts, every write that the snapshot lacks was evaluated at a
// clock at which these values had already expired.
func expire(ctx context.Context, r Replica, epoch uint64, keys [][]byte) error {
	if err := r.DeleteExpired(ctx, keys); err != nil {
		return err
	}
	if r.Serving() != epoch {
		return engine.ErrNotServing
	}
	return nil
}
