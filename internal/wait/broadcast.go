package wait

import "sync"

// Broadcast lets any number of goroutines wait for a change. The zero value is ready to use.
type Broadcast struct {
	mu sync.Mutex
	// next is nil while no goroutine waits, so that Notify allocates nothing.
	next chan struct{}
}

// Next returns a channel that the next [Broadcast.Notify] closes. To miss no change, call Next before
// reading the state that may change.
func (b *Broadcast) Next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next == nil {
		b.next = make(chan struct{})
	}
	return b.next
}

// Notify wakes the goroutines that wait now.
func (b *Broadcast) Notify() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != nil {
		close(b.next)
		b.next = nil
	}
}
