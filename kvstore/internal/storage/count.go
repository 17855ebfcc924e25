package storage

import (
	"bytes"
	"context"
	"fmt"
	"runtime/debug"
)

// Usage describes the keys of a partition that are below [Options.CountBelow]. It is only
// kept in memory: the census finds it at each start, and writes update it.
type Usage struct {
	// Keys is the number of keys, and Expiring the number of those with an expiry.
	Keys, Expiring int64
	// Bytes is the size of the keys and their values.
	Bytes int64
}

func (u Usage) plus(v Usage) Usage {
	return Usage{u.Keys + v.Keys, u.Expiring + v.Expiring, u.Bytes + v.Bytes}
}

func (u Usage) minus(v Usage) Usage { return u.plus(Usage{-v.Keys, -v.Expiring, -v.Bytes}) }

// Shape describes the state of a key without its value.
type Shape struct {
	Key             []byte
	ValueBytes      int
	Exists, Expires bool
}

func (c current) shape(key []byte) Shape {
	size := int(c.smallBytes)
	if c.at.Length > 0 {
		size = c.at.ValueBytes(itemPrefix + len(key))
	}
	return Shape{Key: key, ValueBytes: size, Exists: c.found, Expires: c.expires}
}

// usageOf returns what one key adds to the usage of its partition.
func (s *Store) usageOf(k Shape) (u Usage) {
	if !k.Exists || bytes.Compare(k.Key, s.opts.CountBelow) >= 0 {
		return u
	}
	if k.Expires {
		u.Expiring = 1
	}
	u.Keys, u.Bytes = 1, int64(len(k.Key)+k.ValueBytes)
	return u
}

// tally is the usage of a generation.
type tally struct {
	Usage
	// partial is set while the keys are missing that the generation had at the start.
	partial bool
}

// addUsage changes the usage of a generation. The caller holds s.mu.
func (s *Store) addUsage(g generation, change Usage) {
	t := s.tallies[g]
	s.tallies[g] = tally{t.plus(change), t.partial}
}

// Usage returns the usage of a partition, and the last entry that it includes. It reads
// nothing. known is false until the census has counted the partition, and if keys may have
// been lost.
func (s *Store) Usage(partition uint32) (u Usage, lsn uint64, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, stored := s.checkpoints[partition]
	t, d := s.tallies[generation{partition, c.Generation}], s.damaged[partition]
	return t.Usage, c.LSN, !t.partial && d.incomplete == nil && (stored || d.cause == nil)
}

// UsageWith returns the usage that a partition would have if some distinct keys had other
// shapes. It looks up their current items as [Store.Apply] does, and caches them. So neither
// a later call nor Apply reads them again.
func (s *Store) UsageWith(ctx context.Context, partition uint32, changed []Shape) (Usage, error) {
	if err := s.begin(); err != nil {
		return Usage{}, err
	}
	defer s.users.Done()
	select {
	case s.writeLock <- struct{}{}:
		defer func() { <-s.writeLock }()
	case <-ctx.Done():
		return Usage{}, ctx.Err()
	}
	u, _, known := s.Usage(partition)
	if !known {
		return Usage{}, fmt.Errorf("storage: the keys of partition %d are not counted", partition)
	}
	c, stored := s.Checkpoint(partition)
	p := s.newPacker()
	defer p.discard()
	for _, k := range changed {
		if u = u.plus(s.usageOf(k)); !stored {
			continue
		}
		old, err := p.peek(ctx, generation{partition, c.Generation}, k.Key)
		if err != nil {
			return Usage{}, err
		}
		u = u.minus(s.usageOf(old.shape(k.Key)))
	}
	return u, nil
}

// peek returns the current item of a key, and keeps it in the cache of recent items.
func (p *packer) peek(ctx context.Context, g generation, key []byte) (current, error) {
	p.buf = append(g.appendPrefix(p.buf[:0]), key...)
	id := p.store.recent.fingerprint(p.buf)
	if item, known := p.store.recent.get(id); known {
		return item, nil
	}
	if err := ctx.Err(); err != nil {
		return current{}, err
	}
	item, err := p.read(g, key)
	if err == nil {
		err = p.store.guard.Check(p.era) // a failed compaction may have hidden the key
	}
	if err == nil {
		p.store.recent.put(id, item)
	}
	return item, err
}

// Count returns [Usage.Keys] after the last applied transaction. Until the census has counted
// the partition, it reads the other keys, and subtracts them from the count of the checkpoint.
// Count returns [ErrCorrupt] if keys may have been lost.
func (s *Store) Count(ctx context.Context, partition uint32) (_ int64, err error) {
	if u, _, known := s.Usage(partition); known {
		return u.Keys, nil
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
	keys := int64(c.Sum.Count)
	if err := r.generation.headers(ctx, it, s.opts.CountBelow, nil, func([]byte, current) { keys-- }); err != nil {
		return 0, err
	}
	return keys, nil
}
