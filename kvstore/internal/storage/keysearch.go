package storage

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

// recordsByKeys is like [valuelog.Log.Records], for a file that is too corrupt to list its records.
// It reads the keys of all partitions instead.
func (s *Store) recordsByKeys(ctx context.Context, file uint32, pace *pacer, f func([]byte, valuelog.Location) error) error {
	w := s.newWindow(layout.Generation{}, false)
	defer w.close()
	search := func() error {
		for i := range w.len() {
			stored, err := w.stored(i)
			if err != nil || stored.Location().File != file {
				continue
			}
			if err := f(w.badgerKey(i), stored.Location()); err != nil {
				return err
			}
		}
		return pace.yield(ctx)
	}
	for _, partition := range slices.Sorted(maps.Keys(s.Checkpoints())) {
		err := w.slide(partition, search)
		// A partition may be dropped meanwhile. A corrupt one is reported, and will be repaired.
		if err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrCorrupt) {
			return err
		}
	}
	return nil
}
