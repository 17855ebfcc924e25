package engine

import "sync"

// Changes lets any number of goroutines wait for a change. The zero value is
// ready to use.
type Changes struct {
	mu sync.Mutex
	ch chan struct{}
}

// Next returns a channel that the next call of Announce closes. To miss no
// change, call Next before reading the state that may change.
func (c *Changes) Next() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ch == nil {
		c.ch = make(chan struct{})
	}
	return c.ch
}

// Announce wakes all goroutines that wait for a change.
func (c *Changes) Announce() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ch != nil {
		close(c.ch)
		c.ch = nil
	}
}
