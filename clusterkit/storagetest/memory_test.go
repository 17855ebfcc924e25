package storagetest

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/skshohagmiah/clusterkit"
)

// memory is a correct storage, until a test replaces one of its decisions or wraps its functions.
type memory struct {
	clusterkit.Storage
	options Options
	// compareKeys orders the keys. replaces reports whether an item overwrites the held one.
	compareKeys func(a, b string) int
	replaces    func(item, held clusterkit.Item) bool
	purges      bool

	mu         sync.Mutex
	partitions map[string][]clusterkit.Item
}

func newMemory() *memory {
	m := &memory{
		options:     Options{MaxValueBytes: 100 << 10},
		compareKeys: strings.Compare,
		replaces:    func(item, held clusterkit.Item) bool { return !held.Version.After(item.Version) },
		partitions:  map[string][]clusterkit.Item{},
	}
	m.Storage = clusterkit.Storage{Read: m.read, Store: m.store, Delete: m.delete}
	return m
}

func (m *memory) test(ctx context.Context) error { return TestStorage(ctx, m.Storage, m.options) }

func (m *memory) search(items []clusterkit.Item, key string) (int, bool) {
	return slices.BinarySearchFunc(items, key, func(item clusterkit.Item, key string) int { return m.compareKeys(item.Key, key) })
}

func (m *memory) read(_ context.Context, id, after string, _ int, yield func(clusterkit.Item) bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	first, found := m.search(m.partitions[id], after)
	if found {
		first++
	}
	for _, item := range m.partitions[id][first:] {
		if !yield(item) {
			break
		}
	}
	return nil
}

func (m *memory) store(_ context.Context, id string, items []clusterkit.Item) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	held := m.partitions[id]
	for _, item := range items {
		i, found := m.search(held, item.Key)
		if found && !m.replaces(item, held[i]) {
			continue
		}
		if found {
			held = slices.Delete(held, i, i+1)
		}
		if !item.Deleted || !m.purges {
			held = slices.Insert(held, i, item)
		}
	}
	m.partitions[id] = held
	return nil
}

func (m *memory) storeAll(ctx context.Context, byPartition map[string][]clusterkit.Item) error {
	for id, items := range byPartition {
		if err := m.store(ctx, id, items); err != nil {
			return err
		}
	}
	return nil
}

func (m *memory) delete(_ context.Context, id string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.partitions, id)
	return nil
}

// items returns a copy of a partition.
func (m *memory) items(id string) []clusterkit.Item {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.partitions[id])
}

// ids returns the partitions that exist.
func (m *memory) ids() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.partitions))
}

// changeItems lets Store change each item before it stores it.
func (m *memory) changeItems(change func(*clusterkit.Item)) {
	m.Store = func(ctx context.Context, id string, items []clusterkit.Item) error {
		for i := range items {
			change(&items[i])
		}
		return m.store(ctx, id, items)
	}
}

// readUpTo makes Read stop after a number of items, which depends on the limit.
func (m *memory) readUpTo(count func(limit int) int) {
	m.Read = func(ctx context.Context, id, after string, limit int, yield func(clusterkit.Item) bool) error {
		left := count(limit)
		return m.read(ctx, id, after, limit, func(item clusterkit.Item) bool {
			left--
			return left >= 0 && yield(item)
		})
	}
}

// reopenAfter sets Options.Reopen to a function that changes the data, as a restart would.
func (m *memory) reopenAfter(restart func()) {
	m.options.Reopen = func() (clusterkit.Storage, error) {
		restart()
		return m.Storage, nil
	}
}
