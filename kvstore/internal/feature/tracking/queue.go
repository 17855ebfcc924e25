package tracking

import (
	"time"
)

const (
	// maxQueued limits the memory of the invalidations that wait on a node, and maxClientQueued that
	// for one client. Each counts queuedOverhead bytes more than its key.
	maxQueued       = 16 << 20
	maxClientQueued = 1 << 20
	queuedOverhead  = 32
	// maxDelay is how long an invalidation may wait before its connection is closed.
	maxDelay = 10 * time.Second
)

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
	keys = c.queue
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
	size := len(key) + queuedOverhead
	if c.queued+size > maxClientQueued || c.tracker.queued+size > maxQueued {
		c.flush()
		return
	}
	c.queue = append(c.queue, key)
	c.queued += size
	c.tracker.queued += size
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
	c.tracker.queued -= c.queued
	c.queue = nil
	c.queued = 0
}
