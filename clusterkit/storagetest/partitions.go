package storagetest

import (
	"context"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit"
)

// This file checks that partitions are independent, and their deletion.

// contents has the items of each partition ID.
type contents map[string][]clusterkit.Item

func (c contents) store(ctx context.Context, s *subject) error {
	for _, id := range slices.Sorted(maps.Keys(c)) {
		if err := s.store(ctx, id, c[id]...); err != nil {
			return err
		}
	}
	return nil
}

func (c contents) expect(ctx context.Context, s *subject) error {
	for _, id := range slices.Sorted(maps.Keys(c)) {
		if err := s.expect(ctx, id, c[id]...); err != nil {
			return err
		}
	}
	return nil
}

// similarPartitions returns partitions whose IDs are prefixes of each other, and whose keys are
// the same. Without a separator, "partition-1" and "0key" would equal "partition-10" and "key".
func similarPartitions(s *subject) contents {
	c := contents{}
	for i, number := range []int{0, 1, 10, 100, 11, 2} {
		id := s.partition(number)
		counter := uint64(10 - i) // a later partition loses if the versions are shared
		c[id] = []clusterkit.Item{live("0key", id, counter), live("key", id, counter)}
	}
	return c
}

func checkSeparatePartitions(ctx context.Context, s *subject) error {
	c := similarPartitions(s)
	if err := c.store(ctx, s); err != nil {
		return err
	}
	c[s.partition(12)] = nil
	return c.expect(ctx, s)
}

func checkDeleteOnly(ctx context.Context, s *subject) error {
	c := similarPartitions(s)
	if err := c.store(ctx, s); err != nil {
		return err
	}
	for _, id := range []string{partitionID(1), partitionID(100)} {
		if err := s.delete(ctx, id); err != nil {
			return err
		}
		c[id] = nil
		if err := c.expect(ctx, s); err != nil {
			return during(err, "after Delete(%s)", id)
		}
	}
	return nil
}

// checkDelete uses more items than a batch has, in case Delete removes only one batch.
func checkDelete(ctx context.Context, s *subject) error {
	id := s.newPartition()
	items := itemsWithKeys(numberedKeys(batchItems + 100)...)
	items[1] = tombstone(items[1].Key, 1)
	if !s.options.TextKeys {
		// A range that ends at the prefix and 0xff would miss this key. A storage that rejects it
		// breaks another rule.
		if err := s.store(ctx, id, live("\xff\xff", "last", 1)); isCrash(err) {
			return err
		}
	}
	for batch := range slices.Chunk(items, 100) {
		if err := s.store(ctx, id, batch...); err != nil {
			return err
		}
	}
	if err := s.delete(ctx, id); err != nil {
		return err
	}
	return during(s.expect(ctx, id), "after Delete")
}

// checkReturn checks that Delete leaves no version behind.
func checkReturn(ctx context.Context, s *subject) error {
	id := s.newPartition()
	if err := s.store(ctx, id, live("a", "earlier", 9), tombstone("b", 9)); err != nil {
		return err
	}
	if err := s.delete(ctx, id); err != nil {
		return err
	}
	err := s.storeAndExpect(ctx, id, itemsWithKeys("a", "b")...)
	return during(err, "after Delete and a Store of the same keys with lower versions")
}

func checkDeleteAgain(ctx context.Context, s *subject) error {
	id := s.newPartition()
	if err := s.delete(ctx, id); err != nil {
		return during(err, "for a partition that never had an item")
	}
	if err := s.store(ctx, id, live("key", "value", 1)); err != nil {
		return err
	}
	if err := s.delete(ctx, id); err != nil {
		return err
	}
	return during(s.delete(ctx, id), "for a partition that was already deleted")
}

func checkGroupCommit(ctx context.Context, s *subject) error {
	if s.options.StoreAll == nil {
		return nil
	}
	c := similarPartitions(s)
	group := contents{}
	for id, items := range c {
		group[id] = copyItems(items)
	}
	if err := s.storeAll(ctx, group); err != nil {
		return err
	}
	return during(c.expect(ctx, s), "after one StoreAll of %d partitions", len(c))
}
