package main

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/skshohagmiah/clusterkit"
)

// memory holds the items of this node. Its methods read, store and drop are the three functions
// that the library needs.
type memory struct {
	mu sync.RWMutex
	// partitions has the items of each partition ID, sorted by key.
	partitions map[string][]*clusterkit.Item
}

func compareKey(item *clusterkit.Item, key string) int { return strings.Compare(item.Key, key) }

// read yields the items whose keys are above after.
func (m *memory) read(_ context.Context, partitionID, after string, _ int, yield func(clusterkit.Item) bool) error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	held := m.partitions[partitionID]
	first, _ := slices.BinarySearchFunc(held, after+"\x00", compareKey)
	for _, item := range held[first:] {
		if !yield(*item) {
			break
		}
	}
	return nil
}

// store keeps the higher version of each key. A DB needs no tombstones, so it drops them at once.
func (m *memory) store(_ context.Context, partitionID string, items []clusterkit.Item) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	held := m.partitions[partitionID]
	for _, item := range items {
		i, found := slices.BinarySearchFunc(held, item.Key, compareKey)
		switch {
		case found && held[i].Version.After(item.Version): // a newer write has overtaken it
		case found && item.Deleted:
			held = slices.Delete(held, i, i+1)
		case found:
			held[i] = &item
		case !item.Deleted:
			held = slices.Insert(held, i, &item)
		}
	}
	m.partitions[partitionID] = held
	return nil
}

func (m *memory) drop(_ context.Context, partitionID string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.partitions, partitionID)
	return nil
}

func (m *memory) counts() map[string]int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	counts := map[string]int{}
	for partitionID, held := range m.partitions {
		counts[partitionID] = len(held)
	}
	return counts
}
