package storagetest

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit"
)

// This file checks which of two items of a key stays.

// highestNumber is the highest epoch that a cluster uses. No counter gets that far either. So a
// signed 64-bit column is enough.
const highestNumber = 1<<53 - 1

// versionPairs has a lower and a higher version in each row.
var versionPairs = [][2]clusterkit.Version{
	{version(1, 1), version(1, 2)},
	{version(0, 1), version(1, 0)},             // data that never had a version
	{version(1, 9), version(2, 1)},             // the epoch comes first
	{version(1, 9), version(1, 10)},            // decimal text
	{version(9, 1), version(10, 1)},            // decimal text
	{version(1, 255), version(1, 256)},         // little-endian bytes
	{version(255, 1), version(256, 1)},         // little-endian bytes
	{version(1, 1<<31-1), version(1, 1<<31)},   // signed 32 bits
	{version(1, 1<<32-1), version(1, 1<<32)},   // unsigned 32 bits
	{version(1<<32-1, 1), version(1<<32, 1)},   // unsigned 32 bits
	{version(1, highestNumber), version(2, 1)}, // both fields packed into one number
	{version(highestNumber-1, 2), version(highestNumber, 1)},
	{version(highestNumber, highestNumber-1), version(highestNumber, highestNumber)},
}

func checkHigherVersion(ctx context.Context, s *subject) error {
	for _, pair := range versionPairs {
		older := clusterkit.Item{Key: "key", Value: []byte("older"), Version: pair[0]}
		newer := clusterkit.Item{Key: "key", Value: []byte("newer"), Version: pair[1]}
		if err := s.expectWinner(ctx, older, newer, newer); err != nil {
			return err
		}
		if err := s.expectWinner(ctx, newer, older, newer); err != nil {
			return err
		}
	}
	return checkMixedBatch(ctx, s)
}

// checkMixedBatch checks that each item of a call is compared by itself.
func checkMixedBatch(ctx context.Context, s *subject) error {
	id := s.newPartition()
	held := []clusterkit.Item{live("b", "held", 9), live("c", "held", 1)}
	batch := []clusterkit.Item{live("a", "batch", 5), live("b", "batch", 5), live("c", "batch", 5), live("d", "batch", 5)}
	if err := s.store(ctx, id, held...); err != nil {
		return err
	}
	if err := s.store(ctx, id, batch...); err != nil {
		return err
	}
	err := s.expect(ctx, id, batch[0], held[0], batch[2], batch[3])
	return during(err, "after a Store of four items, of which only the second was outdated")
}

func checkEqualVersion(ctx context.Context, s *subject) error {
	first := live("key", "first", 5)
	second := live("key", "second", 5)
	if err := s.expectWinner(ctx, first, first, first); err != nil {
		return err
	}
	if err := s.expectWinner(ctx, first, second, second); err != nil {
		return err
	}
	return s.expectWinner(ctx, second, first, first)
}

func checkTombstones(ctx context.Context, s *subject) error {
	deleted := tombstone("key", 5)
	older := live("key", "older", 4)
	same := live("key", "same", 5)
	newer := live("key", "newer", 6)
	type conflict struct{ first, second, winner clusterkit.Item }
	conflicts := []conflict{
		{older, deleted, deleted},
		{same, deleted, deleted},
		{newer, deleted, newer},
		{deleted, deleted, deleted},
		{deleted, same, same},
		{deleted, newer, newer},
	}
	if !s.options.PurgesTombstones {
		conflicts = append(conflicts, conflict{deleted, older, deleted})
	}
	for _, c := range conflicts {
		if err := s.expectWinner(ctx, c.first, c.second, c.winner); err != nil {
			return err
		}
	}
	return checkPageOfTombstones(ctx, s)
}

// checkPageOfTombstones finds a Read that hides tombstones after it has applied the limit. Its
// empty page would look like the end of the partition.
func checkPageOfTombstones(ctx context.Context, s *subject) error {
	id := s.newPartition()
	items := itemsWithKeys(numberedKeys(8)...)
	if err := s.store(ctx, id, items...); err != nil {
		return err
	}
	var deleted []clusterkit.Item
	for _, item := range items[:7] {
		deleted = append(deleted, tombstone(item.Key, 2))
	}
	if err := s.store(ctx, id, deleted...); err != nil {
		return err
	}
	err := s.expectAbove(ctx, id, "", 2, slices.Concat(deleted, items[7:]))
	return during(err, "after the deletion of the first seven of eight keys")
}
