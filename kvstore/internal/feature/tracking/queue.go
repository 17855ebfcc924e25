package tracking

import (
	"time"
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
	keys, all = c.queue, c.flushing
	c.dropQueue()
	c.flushing = false
	c.waiting.Store(false)
	return keys, all
}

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
	t, size := c.tracker, len(key)+queuedOverhead
	c.forget(key)
	switch {
	case c.flushing:
	case c.queued+size > maxClientQueued || t.queued+size > maxQueued:
		c.flush()
	default:
		c.queue, c.queued, t.queued = append(c.queue, key), c.queued+size, t.queued+size
		c.wake()
	}
}

// flush queues the invalidation of all keys. It covers all reads until the connection takes it.
func (c *Client) flush() {
	c.clear()
	c.flushing = true
	c.wake()
}

func (c *Client) wake() {
	if !c.waiting.Swap(true) {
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
	c.queue, c.queued = nil, 0
}
