package storage

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// ErrUncounted says that the usage of a partition is unknown, because keys may have been lost.
var ErrUncounted = errors.New("storage: the keys of the partition are not counted")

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

// Add adds a multiple of other usages. Like append, it may change us.
func (us Usages) Add(times int64, vs Usages) Usages {
	for space, v := range vs {
		us = us.add(space, times, v)
	}
	return us
}

// plus returns the sum in new memory.
func (us Usages) plus(vs Usages) Usages { return slices.Clone(us).Add(1, vs) }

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

// Counter decides how a key counts in [Usages]: see [Options.CountBelow] and [Options.OwnerOf].
type Counter struct {
	below   []byte
	ownerOf func(key []byte) []byte
}

// Counter returns the counter of the store.
func (s *Store) Counter() Counter { return Counter{below: s.opts.CountBelow, ownerOf: s.opts.OwnerOf} }

// Add adds a key to the usages, or subtracts it if times is -1. Like append, it may change us.
func (c Counter) Add(us Usages, times int64, k Shape) Usages {
	if !k.Exists || len(k.Key) == 0 || bytes.Compare(k.Key, c.below) >= 0 {
		return us
	}
	u := Usage{Keys: 1, Bytes: int64(len(k.Key) + k.ValueBytes)}
	if k.Expires {
		u.Expiring = 1
	}
	if c.ownerOf == nil {
		return us.add(int(k.Key[0]), times, u)
	}
	if owner := c.ownerOf(k.Key); len(owner) > 0 {
		us = us.add(int(owner[0]), times, Usage{Bytes: u.Bytes})
		u.Bytes = 0
	}
	return us.add(int(k.Key[0]), times, u)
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

// UsageOf returns the usage of some distinct keys of a partition. It looks up their items as
// [Store.Apply] does, and caches them, so that Apply need not read them again.
func (s *Store) UsageOf(ctx context.Context, partition uint32, keys []string) (usage Usages, err error) {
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
	c, stored := s.Checkpoint(partition)
	if !stored {
		return nil, nil
	}
	p := s.newPacker(w)
	defer p.discard()
	var key []byte
	for _, name := range keys {
		key = append(key[:0], name...)
		item, err := p.peek(ctx, layout.Generation{Partition: partition, Number: c.Generation}, key)
		if err != nil {
			return nil, err
		}
		usage = s.Counter().Add(usage, 1, item.shape(key))
	}
	return usage, nil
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
