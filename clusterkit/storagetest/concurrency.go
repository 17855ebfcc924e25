package storagetest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit"
)

// This file checks calls that overlap, or whose context has ended.

const (
	racingWriters = 6
	racedKeys     = 20
	races         = 20
)

// checkConcurrentStores lets writers race in each partition twice: for new keys, and for keys
// that exist. A row lock protects only the second case.
func checkConcurrentStores(ctx context.Context, s *subject) error {
	for range races / 2 {
		id := s.newPartition()
		for _, epoch := range []uint64{1, 2} {
			if err := race(ctx, s, id, epoch); err != nil {
				return during(err, "with %d concurrent calls of Store for the same keys", racingWriters)
			}
		}
	}
	return nil
}

// race stores different versions of the same keys at once, while it reads them. Each writer has
// the highest version of some keys, and one key of its own.
func race(ctx context.Context, s *subject, partitionID string, epoch uint64) error {
	batches, winners := racingBatches(epoch)
	start := make(chan struct{})
	storeErrs := make([]error, len(batches))
	var writers sync.WaitGroup
	for writer, batch := range batches {
		writers.Go(func() {
			<-start
			storeErrs[writer] = s.store(ctx, partitionID, batch...)
		})
	}
	close(start)
	readErr := checkNoMixedItems(ctx, s, partitionID)
	writers.Wait()

	for writer, err := range storeErrs {
		// A database may reject a transaction that conflicts with another. The library retries it.
		if err != nil && !isCrash(err) && !s.hasHung.Load() {
			storeErrs[writer] = s.store(ctx, partitionID, batches[writer]...)
		}
	}
	if i := slices.IndexFunc(storeErrs, isCrash); i >= 0 {
		return storeErrs[i]
	}
	if err := cmp.Or(readErr, cmp.Or(storeErrs...)); err != nil {
		return err
	}
	return s.expect(ctx, partitionID, winners...)
}

// racingBatches returns the items of each writer, and those that must remain.
func racingBatches(epoch uint64) (batches [][]clusterkit.Item, winners []clusterkit.Item) {
	for writer := range racingWriters {
		own := selfDescribing(fmt.Sprint("writer", writer), version(epoch, 1))
		batch := []clusterkit.Item{own}
		winners = append(winners, own)
		for i, key := range numberedKeys(racedKeys) {
			counter := uint64((writer+i)%racingWriters + 1)
			item := selfDescribing(key, version(epoch, counter))
			batch = append(batch, item)
			if counter == racingWriters {
				winners = append(winners, item)
			}
		}
		batches = append(batches, batch)
	}
	return batches, winners
}

// selfDescribing returns an item whose value follows from its key and its version.
func selfDescribing(key string, v clusterkit.Version) clusterkit.Item {
	return clusterkit.Item{Key: key, Value: fmt.Appendf(nil, "%s at %d.%d", key, v.Epoch, v.Counter), Version: v}
}

// checkNoMixedItems returns an error if Read yields the value of one write with the version of
// another. Read may fail, like Store in a conflict.
func checkNoMixedItems(ctx context.Context, s *subject, partitionID string) error {
	for range racingWriters {
		items, err := s.readPage(ctx, partitionID, "", batchItems)
		if isCrash(err) {
			return err
		}
		for _, item := range items {
			if want := selfDescribing(item.Key, item.Version); !equal(item, want) {
				return fmt.Errorf("a concurrent Read yielded %s, want the value of that version, %s", describe(item), quote(string(want.Value)))
			}
		}
	}
	return nil
}

// checkCanceledContext allows a call with a canceled context to fail, or to do its work.
func checkCanceledContext(ctx context.Context, s *subject) error {
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	item := live("key", "value", 1)

	id := s.newPartition()
	err := s.store(canceled, id, item)
	if isCrash(err) {
		return err
	}
	if err == nil {
		if err := s.expect(ctx, id, item); err != nil {
			return during(err, "after a Store with a canceled context had returned nil")
		}
	}
	if _, err := s.readPage(canceled, id, "", 1); isCrash(err) {
		return err
	}
	if err := s.storeAndExpect(ctx, id, item); err != nil {
		return during(err, "after calls with a canceled context")
	}

	err = s.delete(canceled, id)
	if isCrash(err) {
		return err
	}
	if err == nil {
		return during(s.expect(ctx, id), "after a Delete with a canceled context had returned nil")
	}
	return nil
}
