package storagetest

import (
	"context"

	"github.com/skshohagmiah/clusterkit"
)

func checkDurability(ctx context.Context, s *subject) error {
	if s.options.Reopen == nil {
		return nil
	}
	want, err := writeBeforeReopen(ctx, s)
	if err != nil {
		return err
	}
	if err := reopen(ctx, s); err != nil {
		return err
	}
	if err := want.expect(ctx, s); err != nil {
		return during(err, "after Options.Reopen")
	}
	for id, items := range want {
		if len(items) == 0 {
			continue
		}
		if err := s.store(ctx, id, live("overwritten", "outdated", 0)); err != nil {
			return during(err, "after Options.Reopen")
		}
	}
	return during(want.expect(ctx, s), "after Options.Reopen and a Store of a lower version")
}

// writeBeforeReopen makes each kind of change, and returns what the partitions must have.
func writeBeforeReopen(ctx context.Context, s *subject) (contents, error) {
	earlier := itemsWithKeys("deleted", "overwritten")
	later := []clusterkit.Item{tombstone("deleted", 2), live("empty", "", 2), live("overwritten", "later", 2)}
	withStore := s.newPartition()
	withStoreAll := s.newPartition()
	deleted := s.newPartition()

	before := contents{withStore: earlier, withStoreAll: earlier, deleted: earlier}
	if err := before.store(ctx, s); err != nil {
		return nil, err
	}
	if err := s.delete(ctx, deleted); err != nil {
		return nil, err
	}
	if err := s.store(ctx, withStore, later...); err != nil {
		return nil, err
	}
	want := contents{withStore: later, withStoreAll: earlier, deleted: nil}
	if s.options.StoreAll == nil {
		return want, nil
	}
	want[withStoreAll] = later
	return want, s.storeAll(ctx, contents{withStoreAll: copyItems(later)})
}

// reopen replaces the storage. If that fails, the old one may be closed, so nothing is cleaned up.
func reopen(ctx context.Context, s *subject) error {
	var reopened clusterkit.Storage
	err := s.call(ctx, "Options.Reopen", func(context.Context) (err error) {
		if reopened, err = s.options.Reopen(); err != nil {
			return err
		}
		return requireFunctions(reopened)
	})
	if err != nil {
		s.used = nil
		return err
	}
	s.storage = reopened
	return nil
}
