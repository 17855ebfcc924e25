package main

import (
	"context"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit"
)

// memory holds the items of this node. Its methods read, store and drop are the three functions
// with which the library moves partitions.
type memory struct {
	mu sync.RWMutex
	// partitions is by partition ID.
	partitions map[string]sortedItems
}

// sortedItems are the items of one partition.
type sortedItems struct {
	items map[string]clusterkit.Item
	// keys are those of the items, sorted.
	keys []string
}

// read yields the items whose keys follow after.
func (m *memory) read(_ context.Context, partitionID, after string, _ int, yield func(clusterkit.Item) bool) error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	p := m.partitions[partitionID]
	first, found := slices.BinarySearch(p.keys, after)
	if found {
		first++
	}
	for _, key := range p.keys[first:] {
		if !yield(p.items[key]) {
			break
		}
	}
	return nil
}

// store keeps the higher version of each key, so writes and copies may arrive in any order.
func (m *memory) store(_ context.Context, partitionID string, items []clusterkit.Item) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.partitions[partitionID]
	if p.items == nil {
		p.items = map[string]clusterkit.Item{}
	}
	for _, item := range items {
		held, found := p.items[item.Key]
		if !found {
			at, _ := slices.BinarySearch(p.keys, item.Key)
			p.keys = slices.Insert(p.keys, at, item.Key)
		}
		if !held.Version.After(item.Version) {
			p.items[item.Key] = item
		}
	}
	m.partitions[partitionID] = p
	return nil
}

func (m *memory) drop(_ context.Context, partitionID string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.partitions, partitionID)
	return nil
}

func (m *memory) value(partitionID, key string) (value []byte, found bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	item, found := m.partitions[partitionID].items[key]
	return item.Value, found && !item.Deleted
}

func (m *memory) counts() map[string]int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	counts := map[string]int{}
	for partitionID, p := range m.partitions {
		counts[partitionID] = len(p.keys)
	}
	return counts
}
