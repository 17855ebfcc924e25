package storagetest

import (
	"context"
	"fmt"
)

// This file checks how Read moves through a partition.

func checkCursor(ctx context.Context, s *subject) error {
	id := s.newPartition()
	items := itemsWithKeys("b", "d", "dd", "f")
	if err := s.store(ctx, id, items...); err != nil {
		return err
	}
	for _, after := range []string{"b", "d", "dd", "f", "a", "c", "da", "e", "g"} {
		if err := s.expectAbove(ctx, id, after, batchItems, items); err != nil {
			return err
		}
	}
	return nil
}

func checkStop(ctx context.Context, s *subject) error {
	id := s.newPartition()
	items := itemsWithKeys(numberedKeys(10)...)
	if err := s.store(ctx, id, items...); err != nil {
		return err
	}
	// The library stops before the limit if a page has reached its size in bytes.
	for _, call := range []struct{ limit, stopAt int }{{1, 1}, {3, 3}, {10, 1}, {10, 4}} {
		p, err := s.read(ctx, id, "", call.limit, call.stopAt)
		if err != nil {
			return during(err, "after yield had returned false")
		}
		if p.ignoredStop {
			return fmt.Errorf("Storage.Read with limit %d called yield again after it had returned false for item number %d, want no further call", call.limit, call.stopAt)
		}
	}
	// A Read that has stopped early must have released its lock or its transaction.
	return s.store(ctx, id, items...)
}

func checkListing(ctx context.Context, s *subject) error {
	id := s.newPartition()
	items := itemsWithKeys(numberedKeys(40)...)
	// The keys arrive in descending order, so that the order of insertion is wrong.
	for _, batch := range [][]int{{30, 40}, {10, 30}, {0, 10}} {
		if err := s.store(ctx, id, items[batch[0]:batch[1]]...); err != nil {
			return err
		}
	}
	for _, limit := range []int{1, 2, 16, len(items), batchItems} {
		if err := s.expectAbove(ctx, id, "", limit, items); err != nil {
			return err
		}
	}
	return nil
}
