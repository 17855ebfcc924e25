package script

import (
	"container/list"
	"sync"
)

// cache keeps the values that were used last, up to a size. It is safe for concurrent use.
//
// Invariant: index and order have the same entries, and size <= limit is the sum of their sizes.
type cache[V any] struct {
	limit int

	mu    sync.Mutex
	size  int
	index map[string]*list.Element
	// order has each *cached[V], the newest first.
	order list.List
}

type cached[V any] struct {
	key   string
	value V
	size  int
}

// entryBytes is the memory of an entry without its key and value.
const entryBytes = 200

func (c *cache[V]) get(key []byte) (value V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.index[string(key)]
	if e == nil {
		return value, false
	}
	c.order.MoveToFront(e)
	entry, _ := e.Value.(*cached[V])
	return entry.value, true
}

// add adds a value of this size, unless the key has one.
func (c *cache[V]) add(key string, value V, size int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.index[key] != nil {
		return
	}
	if c.index == nil {
		c.index = map[string]*list.Element{}
	}
	size += len(key) + entryBytes
	c.index[key] = c.order.PushFront(&cached[V]{key: key, value: value, size: size})
	c.size += size
	for c.size > c.limit {
		oldest, _ := c.order.Remove(c.order.Back()).(*cached[V])
		delete(c.index, oldest.key)
		c.size -= oldest.size
	}
}

func (c *cache[V]) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index = nil
	c.size = 0
	c.order.Init()
}
