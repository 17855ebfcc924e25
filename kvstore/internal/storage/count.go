package storage

import (
	"bytes"
	"context"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// Usage describes some keys of a partition. It is only kept in memory: the census finds it at each
// start, and writes update it.
type Usage struct {
	// Keys is the number of keys, and Expiring the number of those with an expiry.
	Keys, Expiring int64
	// Bytes is the size of the keys and their values. See also [Options.OwnerOf].
	Bytes int64
}

// Usages has the usage of each space, which is the first byte of a key. It covers the keys below
// [Options.CountBelow].
type Usages []Usage

// Of returns the usage of a space.
func (us Usages) Of(space byte) Usage {
	if int(space) < len(us) {
		return us[space]
	}
	return Usage{}
}

// add adds a multiple of a usage to a space. Like append, it may change us.
func (us Usages) add(space int, times int64, v Usage) Usages {
	if space >= len(us) {
		us = append(us, make(Usages, space+1-len(us))...)
	}
	u := &us[space]
	u.Keys += times * v.Keys
	u.Expiring += times * v.Expiring
	u.Bytes += times * v.Bytes
	return us
}

// bytes returns the size of the keys and values in all spaces.
func (us Usages) bytes() (bytes int64) {
	for _, u := range us {
		bytes += u.Bytes
	}
	return bytes
}

// plus returns the sum in new memory.
func (us Usages) plus(vs Usages) Usages {
	us = slices.Clone(us)
	for space, v := range vs {
		us = us.add(space, 1, v)
	}
	return us
}

// Shape describes the state of a key without its value.
type Shape struct {
	Key             []byte
	ValueBytes      int
	Exists, Expires bool
}

func (c current) shape(key []byte) Shape {
	size := int(c.smallBytes)
	if c.at.Length > 0 {
		size = c.at.ValueBytes(layout.ItemPrefix + len(key))
	}
	return Shape{Key: key, ValueBytes: size, Exists: c.found, Expires: c.expires}
}

// counting adds a key to the usages, or subtracts it if times is -1. Like append, it may change us.
func (s *Store) counting(us Usages, times int64, k Shape) Usages {
	if !k.Exists || len(k.Key) == 0 || bytes.Compare(k.Key, s.opts.CountBelow) >= 0 {
		return us
	}
	u := Usage{Keys: 1, Bytes: int64(len(k.Key) + k.ValueBytes)}
	if k.Expires {
		u.Expiring = 1
	}
	if owner := s.ownerOf(k.Key); len(owner) > 0 {
		us = us.add(int(owner[0]), times, Usage{Bytes: u.Bytes})
		u.Bytes = 0
	}
	return us.add(int(k.Key[0]), times, u)
}

func (s *Store) ownerOf(key []byte) []byte {
	if s.opts.OwnerOf == nil {
		return nil
	}
	return s.opts.OwnerOf(key)
}

// tally is the usage of a generation.
type tally struct {
	Usages
	// partial is set if the census has found the keys corrupt, so that they are not included.
	partial bool
}

// addUsage changes the usage of a generation. The caller holds s.mu.
func (s *Store) addUsage(g layout.Generation, change Usages) {
	t := s.tallies[g]
	s.tallies[g] = tally{Usages: t.plus(change), partial: t.partial}
}

// Usage returns the usage of a partition, and the last entry that it includes. It reads
// nothing. known is false if keys may have been lost.
func (s *Store) Usage(partition uint32) (u Usages, lsn uint64, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, stored := s.checkpoints[partition]
	t := s.tallies[layout.Generation{Partition: partition, Number: c.Generation}]
	d := s.damaged[partition]
	mayLackKeys := d.incomplete != nil || (!stored && d.cause != nil)
	return slices.Clone(t.Usages), c.LSN, !t.partial && !mayLackKeys
}

// UsageWith returns the usage that a partition would have if some distinct keys had other
// shapes. It looks up their current items as [Store.Apply] does, and caches them. So neither
// a later call nor Apply reads them again.
func (s *Store) UsageWith(ctx context.Context, partition uint32, changed []Shape) (Usages, error) {
	if err := s.begin(); err != nil {
		return nil, err
	}
	defer s.users.Done()
	w := s.stripeOf(partition)
	select {
	case w.turn <- struct{}{}:
		defer w.unlock()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	u, _, known := s.Usage(partition)
	if !known {
		return nil, fmt.Errorf("storage: the keys of partition %d are not counted", partition)
	}
	c, stored := s.Checkpoint(partition)
	p := s.newPacker(w)
	defer p.discard()
	for _, k := range changed {
		u = s.counting(u, 1, k)
		if !stored {
			continue
		}
		old, err := p.peek(ctx, layout.Generation{Partition: partition, Number: c.Generation}, k.Key)
		if err != nil {
			return nil, err
		}
		u = s.counting(u, -1, old.shape(k.Key))
	}
	return u, nil
}

// peek returns the current item of a key, and keeps it in the cache of recent items.
func (p *packer) peek(ctx context.Context, g layout.Generation, key []byte) (current, error) {
	p.peeked = append(g.AppendPrefix(p.peeked[:0]), key...)
	id := p.store.recent.Fingerprint(p.peeked)
	if item, known := p.store.recent.Get(id); known {
		return item, nil
	}
	if err := ctx.Err(); err != nil {
		return current{}, err
	}
	item, err := p.read(g, key)
	if err != nil {
		return current{}, err
	}
	// A failed compaction may have hidden the key.
	if err := p.store.guard.Check(p.era); err != nil {
		return current{}, err
	}
	p.store.recent.Put(id, item)
	return item, nil
}

// Count returns [Usage.Keys] of a space after the last applied transaction. If the census found the
// partition corrupt, it reads keys. Space 0 usually has most, so there it reads the others, and
// subtracts them from the count of the checkpoint.
// Count returns [ErrCorrupt] if keys may have been lost.
func (s *Store) Count(ctx context.Context, partition uint32, space byte) (_ int64, err error) {
	if u, _, known := s.Usage(partition); known {
		return u.Of(space).Keys, nil
	}
	if err := s.incomplete(partition); err != nil {
		return 0, err
	}
	r, err := s.ReadSnapshot(partition)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	if r.empty {
		return 0, nil
	}
	defer recovered(&err, debug.SetPanicOnFault(true))
	c, err := readCheckpoint(r.view.txn, partition)
	if err != nil {
		return 0, err
	}
	it, err := r.iterator(nil)
	if err != nil {
		return 0, err
	}
	defer it.Close()
	if space != 0 {
		return countKeys(ctx, r.generation, it, []byte{space}, []byte{space + 1})
	}
	others, err := countKeys(ctx, r.generation, it, []byte{1}, nil)
	if err != nil {
		return 0, err
	}
	return int64(c.Sum.Count) - others, nil
}

// countKeys counts the items of g in a range, as [headers] selects them.
func countKeys(ctx context.Context, g layout.Generation, it *badger.Iterator, from, below []byte) (int64, error) {
	var keys int64
	if err := headers(ctx, g, it, from, below, func([]byte, current) { keys++ }); err != nil {
		return 0, err
	}
	return keys, nil
}
