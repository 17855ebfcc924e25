package state

import (
	"context"
	"sync"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Watchers sends the newest map to all channels of [Watchers.Watch].
type Watchers struct {
	current func() *topology.Map

	mu sync.Mutex
	// open is nil after close.
	open map[*watcher]struct{}
}

type watcher struct{ maps chan *topology.Map }

// NewWatchers returns watchers that begin with the current map.
func NewWatchers(current func() *topology.Map) *Watchers {
	return &Watchers{current: current, open: make(map[*watcher]struct{})}
}

// Watch returns a channel for the current map and newer ones. It is closed when the context
// ends, or by [Watchers.Close].
func (w *Watchers) Watch(ctx context.Context) <-chan *topology.Map {
	one := &watcher{maps: make(chan *topology.Map, 1)}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open == nil {
		close(one.maps)
		return one.maps
	}
	w.open[one] = struct{}{}
	if m := w.current(); m != nil {
		one.maps <- m
	}
	context.AfterFunc(ctx, func() { w.remove(one) })
	return one.maps
}

func (w *Watchers) remove(one *watcher) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, ok := w.open[one]; ok {
		delete(w.open, one)
		close(one.maps)
	}
}

// Publish replaces the map that a slow watcher has not received yet. It does not block.
func (w *Watchers) Publish(m *topology.Map) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for one := range w.open {
		select {
		case <-one.maps:
		default:
		}
		one.maps <- m
	}
}

// Close ends all watches.
func (w *Watchers) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for one := range w.open {
		close(one.maps)
	}
	w.open = nil
}
