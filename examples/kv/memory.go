package main

import (
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit"
)

type entry struct {
	Value   []byte
	Version clusterkit.Version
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
		if e.Version.After(held[key].Version) {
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

// entryOverhead is what an entry adds to a batch besides its key and value, at most.
const entryOverhead = 64

// after returns the entries with the lowest keys above start. The last one may exceed limitBytes.
func (m *memory) after(partitionID, start string, limitBytes int) entries {
	m.mu.RLock()
	defer m.mu.RUnlock()
	held := m.partitions[partitionID]
	var keys []string
	for key := range held {
		if key > start {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	batch := entries{}
	size := 0
	for _, key := range keys {
		batch[key] = held[key]
		size += len(key) + len(held[key].Value) + entryOverhead
		if size >= limitBytes {
			break
		}
	}
	return batch
}
