package storagetest

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit"
)

// This file checks that a storage returns what it was given.

func checkRoundTrip(ctx context.Context, s *subject) error {
	for _, v := range []clusterkit.Version{version(2, 3), version(highestNumber-1, highestNumber)} {
		id := s.newPartition()
		item := clusterkit.Item{Key: "key", Value: []byte("value"), Version: v}
		if err := s.store(ctx, id, item); err != nil {
			return err
		}
		got, err := s.readPage(ctx, id, "", 16)
		if err != nil {
			return err
		}
		if err := compareItems(got, []clusterkit.Item{item}); err != nil {
			return fmt.Errorf("after a Store of one item, Read(%s) %w", id, err)
		}
	}
	return nil
}

func checkValues(ctx context.Context, s *subject) error {
	large := string(noise(s.options.MaxValueBytes))
	// Each value replaces the one before, so a shorter one must leave no rest of it.
	values := []string{"", "\x00", " padded ", "\xff\x00\x80'\"\\\n", large, "short", ""}
	id := s.newPartition()
	for i, value := range values {
		if err := s.storeAndExpect(ctx, id, live("key", value, uint64(i+1))); err != nil {
			return err
		}
	}
	return nil
}

func checkFullBatch(ctx context.Context, s *subject) error {
	items := itemsWithKeys(numberedKeys(batchItems)...)
	value := noise(min(1<<10, s.options.MaxValueBytes))
	for i := range items {
		items[i].Value = bytes.Clone(value)
		copy(items[i].Value, items[i].Key)
	}
	return s.storeAndExpect(ctx, s.newPartition(), items...)
}

// checkValuesUnchanged also overwrites and reads the items, because a storage that keeps a value
// could use its memory again later.
func checkValuesUnchanged(ctx context.Context, s *subject) error {
	id := s.newPartition()
	original := []clusterkit.Item{live("a", "the first value", 1), live("b", "another value", 1)}
	given := copyItems(original)
	if err := s.storeShared(ctx, id, slices.Clone(given)); err != nil {
		return err
	}
	if err := s.store(ctx, id, live("a", "a later value", 2)); err != nil {
		return err
	}
	if _, err := s.list(ctx, id, "", batchItems); err != nil {
		return err
	}
	for i, item := range given {
		if !equal(item, original[i]) {
			return fmt.Errorf("the caller's value became %s, want it to stay %s", quote(string(item.Value)), quote(string(original[i].Value)))
		}
	}
	return nil
}
