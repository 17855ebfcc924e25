package control

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// OnEvent adds a handler for changes in the cluster: nodes that join, leave and return, the start and
// end of a rebalance, and changes of health.
func (ck *Plane) OnEvent(handler func(Event)) {
	if handler == nil {
		panic("clusterkit: OnEvent: the handler is nil")
	}
	ck.events.add(handler)
}

// eventFeeds delivers the events to the handlers.
type eventFeeds struct {
	// joined reports whether the map includes the opening of this node's
	// session.
	joined func(*topology.Map) bool
	log    *slog.Logger

	mu      sync.Mutex
	feeds   []*eventFeed
	started bool
	// newest is nil before the first map that this node has joined in.
	newest *topology.Map
	wg     wait.Group
}

// eventFeed is one handler and the map up to which it knows.
type eventFeed struct {
	handler  func(Event)
	position *topology.Map
	// dirty holds a token while there may be a newer map.
	dirty chan struct{}
}

func (e *eventFeeds) add(handler func(Event)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.started {
		panic("clusterkit: OnEvent is called after Start: call it before")
	}
	e.feeds = append(e.feeds, &eventFeed{handler: handler, dirty: make(chan struct{}, 1)})
}

// start delivers until the context ends.
func (e *eventFeeds) start(ctx context.Context) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.started = true
	for _, f := range e.feeds {
		e.wg.Go(func() { e.run(ctx, f) })
	}
}

// observe is called with every map, in order. It does not block.
func (e *eventFeeds) observe(next *topology.Map) {
	e.mu.Lock()
	defer e.mu.Unlock()
	first := e.newest == nil
	if first && !e.joined(next) {
		return
	}
	e.newest = next
	for _, f := range e.feeds {
		if first {
			f.position = next
			continue
		}
		select {
		case f.dirty <- struct{}{}:
		default:
		}
	}
}

func (e *eventFeeds) run(ctx context.Context, f *eventFeed) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.dirty:
		}
		e.mu.Lock()
		from, to := f.position, e.newest
		f.position = to
		e.mu.Unlock()
		for _, event := range eventsBetween(from, to) {
			if ctx.Err() == nil {
				e.deliver(f, event)
			}
		}
	}
}

func (e *eventFeeds) deliver(f *eventFeed, event Event) {
	defer func() {
		if r := recover(); r != nil {
			e.log.Error("event handler panicked", "event", event.Kind, "error", fmt.Sprintf("%v\n%s", r, debug.Stack()))
		}
	}()
	f.handler(event)
}

// wait waits for the handlers after the context of start has ended, at most
// until its own ends.
func (e *eventFeeds) wait(ctx context.Context) error {
	if err := e.wg.Wait(ctx); err != nil {
		return fmt.Errorf("an event handler has not returned: %w", err)
	}
	return nil
}
