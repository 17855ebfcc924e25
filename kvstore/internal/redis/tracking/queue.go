package tracking

import (
	"time"
)

const (
	// maxQueued limits the memory of the invalidations that wait on a node, and maxClientQueued that
	// for one client. A key counts queuedOverhead bytes more than its name. For the node it counts once,
	// and placeBytes for each queue that has it.
	maxQueued       = 16 << 20
	maxClientQueued = 1 << 20
	queuedOverhead  = 32
	placeBytes      = 8
	// maxDelay is how long an invalidation may wait before its connection is closed.
	maxDelay = 10 * time.Second
)

// queuedKey is a key that waits to be invalidated. The clients that one write concerns share it.
type queuedKey struct {
	name string
	// holders is the number of queues that have the key.
	holders int
}

func (k *queuedKey) size() int { return len(k.name) + queuedOverhead }

// Flush invalidates all keys.
func (c *Client) Flush() {
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	c.flush()
}

// Take returns the keys to invalidate, or all=true for the whole cache. The caller has sent the
// replies to all commands that have started.
func (c *Client) Take() (keys []string, all bool) {
	if !c.waiting.Load() {
		return nil, false
	}
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	keys = make([]string, len(c.queue))
	for i, k := range c.queue {
		keys[i] = k.name
	}
	all = c.flushing
	c.dropQueue()
	c.flushing = false
	c.waiting.Store(false)
	return keys, all
}

// The caller of the following methods holds the lock of the tracker.

// changed invalidates a key that was written, unless the write may be one of the client's own.
func (c *Client) changed(key string) {
	switch n := c.own[key]; n {
	case 0:
		c.checkRights()
		c.invalidate(key)
	case 1:
		delete(c.own, key)
	default:
		c.own[key] = n - 1
	}
}

// invalidate forgets a key, and queues its invalidation.
func (c *Client) invalidate(key string) {
	c.forget(key)
	if c.flushing {
		return
	}
	t := c.tracker
	if t.lastQueued == nil || t.lastQueued.name != key {
		t.lastQueued = &queuedKey{name: key}
	}
	k := t.lastQueued
	added := placeBytes
	if k.holders == 0 {
		added += k.size()
	}
	if c.queued+k.size() > maxClientQueued || t.queued+added > maxQueued {
		c.flush()
		return
	}
	k.holders++
	c.queue = append(c.queue, k)
	c.queued += k.size()
	t.queued += added
	c.wake()
}

// flush queues the invalidation of all keys. It covers all reads until the connection takes it.
func (c *Client) flush() {
	c.clear()
	c.flushing = true
	c.wake()
}

func (c *Client) wake() {
	woken := c.waiting.Swap(true)
	if !woken {
		c.queuedSince = time.Now()
		c.conn.Wake()
	}
}

func (c *Client) clear() {
	for key := range c.reads {
		c.forget(key)
	}
	c.own = nil
	c.dropQueue()
}

func (c *Client) dropQueue() {
	for _, k := range c.queue {
		k.holders--
		if k.holders == 0 {
			c.tracker.queued -= k.size()
		}
	}
	c.tracker.queued -= placeBytes * len(c.queue)
	c.queue = nil
	c.queued = 0
}
