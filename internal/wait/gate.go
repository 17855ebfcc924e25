package wait

import "sync"

// This file lets a part of a node wait for its requests when it closes, and refuse later ones.

// Gate counts the requests under way. The zero value is open. Its methods may be called concurrently.
//
// A [sync.RWMutex] could do the same, but a wait for it stops the time of a synctest bubble.
type Gate struct {
	mu     sync.Mutex
	closed bool
	inside sync.WaitGroup
}

// Enter begins a request, and returns false if the gate is closed. The request ends with Leave.
func (g *Gate) Enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return false
	}
	g.inside.Add(1)
	return true
}

// Leave ends a request.
func (g *Gate) Leave() { g.inside.Done() }

// Close refuses further requests, and waits for those under way.
func (g *Gate) Close() {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.inside.Wait()
}
