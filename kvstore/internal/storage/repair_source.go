package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"runtime/debug"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// Source has data of a partition that [Store.Repair] repairs. It may be outdated or corrupt itself.
type Source interface {
	// InSync reports whether the source is an in-sync replica.
	InSync() bool
	// Items returns the result of [Store.IntactItems] on the source.
	Items(ctx context.Context, wanted []ItemID) ([]Item, error)
	// Keys returns the result of [Store.ListKeys] on the source. An in-sync source first tries to
	// store the entries through lsn.
	Keys(ctx context.Context, from []byte, lsn uint64) (KeyPage, error)
}

// ItemID identifies one write of a key.
type ItemID struct {
	Key []byte
	// LSN is that of the write, and Hash is its part of the digest. Both are 0 for a malformed item.
	LSN, Hash uint64
}

// Matches reports whether an item of the partition is this write.
func (id ItemID) Matches(partition uint32, item Item) bool {
	return new(layout.Hasher).HashItem(partition, item) == id.Hash
}

func idOf(h *layout.Hasher, key []byte, stored layout.Stored) ItemID {
	if !stored.Intact() {
		return ItemID{Key: key}
	}
	return ItemID{Key: key, LSN: stored.WithoutData().LSN, Hash: h.Hash(stored, key)}
}

// RepairResponseBytes is the size after which a [Source] adds no more items to a response.
const RepairResponseBytes = 1 << 20

// IntactItems returns the first of the wanted items that this store can read. It also searches data
// that are corrupt or have lost their checkpoint.
func (s *Store) IntactItems(partition uint32, wanted []ItemID) (items []Item, err error) {
	snapshot, err := s.ReadSnapshot(partition)
	if err != nil {
		return nil, err
	}
	defer snapshot.Close()
	s.mu.Lock()
	generations := s.held(partition)
	s.mu.Unlock()

	size := 0
	for _, g := range generations {
		for _, id := range wanted {
			value, err := snapshot.valueOf(g, id)
			if errors.Is(err, ErrNotFound) || errors.Is(err, ErrCorrupt) {
				_ = s.notice(g, err) // it returns err
				continue
			}
			if err != nil {
				return nil, err
			}
			items = append(items, Item{Key: id.Key, Value: value})
			size += len(id.Key) + len(value.Data)
			if size >= RepairResponseBytes {
				return items, nil
			}
		}
	}
	return items, nil
}

// valueOf returns the value of a write, or [ErrNotFound] if the key has another one.
func (r *ReadSnapshot) valueOf(g layout.Generation, id ItemID) (Value, error) {
	stored, err := r.stored(g, id.Key)
	if err != nil {
		return Value{}, err
	}
	if idOf(new(layout.Hasher), id.Key, stored).Hash != id.Hash {
		return Value{}, ErrNotFound
	}
	return r.store.read(g, id.Key, stored)
}

// stored returns the stored form of a key, without any check.
func (r *ReadSnapshot) stored(g layout.Generation, key []byte) (_ layout.Stored, err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	item, err := r.view.txn.Get(g.Key(key))
	if err = cmp.Or(r.store.checkView(r.view), translate(err)); err != nil {
		return nil, err
	}
	return item.ValueCopy(nil)
}

// eachStored calls f with the keys that are not below from and their stored forms, until f returns
// false. The arguments are valid during the call.
func (r *ReadSnapshot) eachStored(from []byte, f func(key []byte, stored layout.Stored) bool) (err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	it, err := r.iterator(nil)
	if err != nil {
		return err
	}
	defer it.Close()
	var stored []byte
	for it.Seek(r.generation.Key(from)); it.Valid(); it.Next() {
		stored, err = it.Item().ValueCopy(stored)
		if err != nil || !f(it.Item().Key()[layout.ItemPrefix:], stored) {
			return err
		}
	}
	return nil
}

// eachHeader calls f with all keys. It reads no large values.
func (r *ReadSnapshot) eachHeader(ctx context.Context, f func(key []byte, item current)) error {
	it, err := r.iterator(nil)
	if err != nil {
		return err
	}
	defer it.Close()
	return headers(ctx, r.generation, it, nil, nil, f)
}

// KeyPage lists consecutive keys of a partition.
type KeyPage struct {
	// Items have placeholders instead of their data.
	Items []Item
	// Next is the first key of the next page, or nil.
	Next []byte
	// At is the position of the last entry that the page reflects. It is zero if that is unknown.
	At partition.Position
	// Deficit is what the keys of the whole partition lack to match its checkpoint. It is measured
	// only for the first and for the last page.
	Deficit Sum
	// Unreliable is set if the page omits items, or if the data are [Discarded].
	Unreliable bool
	// NoData is set if the store has nothing of the partition.
	NoData bool
}

// ListKeys returns the keys of a partition that are not below from. It reads no values, and calls
// progress for each key that it reads.
func (s *Store) ListKeys(ctx context.Context, partition uint32, from []byte, progress func()) (page KeyPage, err error) {
	snapshot, err := s.ReadSnapshot(partition)
	if err != nil {
		return page, err
	}
	defer snapshot.Close()
	page.Unreliable = s.Condition(partition) == Discarded
	if snapshot.empty {
		return s.listWithoutCheckpoint(snapshot, from, progress)
	}

	c, err := snapshot.checkpoint()
	if err != nil {
		return page, err
	}
	page.At = c.Position
	if err := page.fill(snapshot, from, progress); err != nil {
		return page, err
	}
	if len(from) > 0 && page.Next != nil {
		return page, nil
	}

	var found Sum
	err = snapshot.eachHeader(ctx, func(_ []byte, item current) {
		progress()
		found.add(item.hash)
	})
	if err != nil {
		return page, s.notice(snapshot.generation, err)
	}
	page.Deficit = c.Sum.minus(found)
	_ = s.notice(snapshot.generation, s.compare(snapshot.generation, found, c.Sum)) // the page reports it
	return page, nil
}

// listWithoutCheckpoint lists the newest generation that has lost its checkpoint.
func (s *Store) listWithoutCheckpoint(snapshot *ReadSnapshot, from []byte, progress func()) (KeyPage, error) {
	s.mu.Lock()
	generations := s.held(snapshot.generation.Partition)
	s.mu.Unlock()
	if len(generations) == 0 {
		return KeyPage{NoData: true}, nil
	}
	snapshot.generation = generations[len(generations)-1]
	page := KeyPage{Unreliable: true}
	err := page.fill(snapshot, from, progress)
	return page, err
}

// fill adds the items, except those that are malformed or have an impossible version.
func (p *KeyPage) fill(snapshot *ReadSnapshot, from []byte, progress func()) error {
	size := 0
	return snapshot.eachStored(from, func(key []byte, stored layout.Stored) bool {
		if size >= RepairResponseBytes {
			p.Next = bytes.Clone(key)
			return false
		}
		progress()
		size += len(key) + itemOverhead
		if !stored.Intact() || p.At.LSN > 0 && stored.WithoutData().LSN > p.At.LSN {
			p.Unreliable = true
			return true
		}
		p.Items = append(p.Items, stored.PlaceholderItem(bytes.Clone(key)))
		return true
	})
}

func (r *ReadSnapshot) readable(key []byte, stored layout.Stored) bool {
	_, err := r.store.read(r.generation, key, stored)
	return err == nil
}

func (r *ReadSnapshot) checkpoint() (_ Checkpoint, err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	return readCheckpoint(r.view.txn, r.generation.Partition)
}
