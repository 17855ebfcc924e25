package main

import (
	"maps"
	"sync"
)

// entry is a value with its version: the epoch of the primary that wrote it, then a counter.
type entry struct {
	Value          []byte
	Epoch, Counter uint64
}

// entries are entries of one partition, by key.
type entries map[string]entry

// memory holds the entries of this node, by partition ID.
type memory struct {
	mu         sync.RWMutex
	partitions map[string]entries
}

// merge keeps the higher version of each key, so writes and copies may arrive in any order.
func (m *memory) merge(partitionID string, arrived entries) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.partitions[partitionID] == nil {
		m.partitions[partitionID] = entries{}
	}
	held := m.partitions[partitionID]
	for key, e := range arrived {
		if old := held[key]; e.Epoch > old.Epoch || e.Epoch == old.Epoch && e.Counter > old.Counter {
			held[key] = e
		}
	}
}

func (m *memory) value(partitionID, key string) (value []byte, found bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	e, found := m.partitions[partitionID][key]
	return e.Value, found
}

func (m *memory) drop(partitionID string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.partitions, partitionID)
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

func (m *memory) snapshot(partitionID string) entries {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return maps.Clone(m.partitions[partitionID])
}
