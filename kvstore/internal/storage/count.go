package storage

import (
	"context"
	"runtime/debug"
)

// countBase is the number of counted keys in a generation, less Store.added. Apply changes
// both by the same amount, so it is constant.
type countBase struct {
	generation uint64
	keys       int64
}

// Count returns the number of keys of a partition below [Options.CountBelow], after the last
// applied transaction. The first call for the partition's data reads the other keys, and
// subtracts them from the count of the checkpoint. Later calls read nothing. Count returns
// [ErrCorrupt] if keys may have been lost.
func (s *Store) Count(ctx context.Context, partition uint32) (_ int64, err error) {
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
	known, _ := s.bases.Load(partition)
	if base, ok := known.(countBase); ok && base.generation == r.generation.number {
		return base.keys + r.view.added[partition], nil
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
	s.bases.Store(partition, countBase{r.generation.number, keys - r.view.added[partition]})
	return keys, nil
}
