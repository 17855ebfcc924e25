package tracking

import (
	"sync"
	"sync/atomic"
)

// maxMailboxBytes limits the keys in a mailbox. Beyond it, the whole cache is invalidated instead.
const maxMailboxBytes = 64 << 10

// Mailbox has the invalidations that other connections have redirected to one connection. It is safe for
// concurrent use.
type Mailbox struct {
	// Wake asks the task of the connection to call [Mailbox.Take]. It must not block, and never changes.
	Wake func()

	waiting atomic.Bool

	mu     sync.Mutex
	keys   []string
	bytes  int
	all    bool
	closed bool
}

// Put adds a result of [Client.Take]. It returns false if the connection has ended.
func (m *Mailbox) Put(keys []string, all bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return false
	}
	for _, key := range keys {
		m.bytes += len(key) + queuedOverhead
	}
	m.all = m.all || all || m.bytes > maxMailboxBytes
	if m.all {
		m.keys = nil
	} else {
		m.keys = append(m.keys, keys...)
	}
	if woken := m.waiting.Swap(true); !woken {
		m.Wake()
	}
	return true
}

// Waiting reports whether Take has something to return.
func (m *Mailbox) Waiting() bool { return m.waiting.Load() }

// Take is like [Client.Take].
func (m *Mailbox) Take() (keys []string, all bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	keys = m.keys
	all = m.all
	m.keys = nil
	m.bytes = 0
	m.all = false
	m.waiting.Store(false)
	return keys, all
}

// Close makes Put fail from now on.
func (m *Mailbox) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
}
