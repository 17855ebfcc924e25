package clusterview

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// recentResponse is the time after a response in which a node is assumed to be responsive.
const recentResponse = 3 * time.Second

// Ring has the addresses for HTTP requests. All requests use the current one until it fails.
// It is safe for concurrent use.
type Ring struct {
	mu      sync.RWMutex
	addrs   []string
	current int
	// respondedAt has no entry for an address whose last request failed.
	respondedAt map[string]time.Time
	// replaced is closed, and made again, whenever addrs changes.
	replaced chan struct{}
}

func newRing(addrs []string) *Ring {
	return &Ring{addrs: addrs, respondedAt: map[string]time.Time{}, replaced: make(chan struct{})}
}

// Pick returns the current address.
func (r *Ring) Pick() string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.addrs[r.current]
}

// All returns all addresses, beginning with the current one.
func (r *Ring) All() []string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return slices.Concat(r.addrs[r.current:], r.addrs[:r.current])
}

// Skip advances to the next address if addr is the current one. So requests that fail together advance once.
func (r *Ring) Skip(addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.addrs[r.current] == addr {
		r.current = (r.current + 1) % len(r.addrs)
	}
}

// Prefer makes addr the current address, if it is in the ring.
func (r *Ring) Prefer(addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.Index(r.addrs, addr); i >= 0 {
		r.current = i
	}
}

// MarkResponsive records that addr has just responded.
func (r *Ring) MarkResponsive(addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.respondedAt[addr] = time.Now()
}

// MarkSilent records that addr has failed to respond.
func (r *Ring) MarkSilent(addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.respondedAt, addr)
}

// IsResponsive reports whether addr has responded in the last few seconds, and has not failed since.
func (r *Ring) IsResponsive(addr string) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	at, ok := r.respondedAt[addr]
	return ok && time.Since(at) < recentResponse
}

// awaitRemoval returns when addr is not in the ring, or the context ends.
func (r *Ring) awaitRemoval(ctx context.Context, addr string) {
	for {
		r.mu.RLock()
		isListed := slices.Contains(r.addrs, addr)
		replaced := r.replaced
		r.mu.RUnlock()
		if !isListed {
			return
		}
		select {
		case <-replaced:
		case <-ctx.Done():
			return
		}
	}
}

// replace sets the addresses. The current one stays current if it is among them.
func (r *Ring) replace(addrs []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.Equal(addrs, r.addrs) {
		return
	}
	close(r.replaced)
	r.replaced = make(chan struct{})
	r.current = max(0, slices.Index(addrs, r.addrs[r.current]))
	r.addrs = addrs
	maps.DeleteFunc(r.respondedAt, func(addr string, _ time.Time) bool { return !slices.Contains(addrs, addr) })
}
