// Package pubsub passes published messages to the subscribers on all nodes. It stores nothing, and
// uses no log.
//
// Each node knows only its own subscribers. The node of a publisher sends each message over a [link]
// to every other node, which answers with the number of receivers. A node without subscribers says
// so, and gets no more messages until it has one again.
//
// A message is sent once, and can get lost. The package promises that no subscriber stays connected
// after it has missed one. A node with subscribers asks all others for a [report] twice a second. It
// disconnects all its subscribers in these cases:
//
//   - Another node reports a loss. Each link counts its losses, and also sends that count with each batch.
//   - Another node is silent.
//   - The node itself has no lease, so that the others may take it for dead.
//
// It disconnects only those of the channels that another node has announced (see [Broker.Announce]):
//
//   - A request of that node has an unknown outcome.
//   - The session of that node has ended.
//
// In both cases the requests may commit even later. A [doubt] covers the subscribers that come meanwhile.
//
// Only a node with a lease accepts messages and subscriptions. So the others know of it from the map.
package pubsub

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// Broker serves the publishers and subscribers of one node. It is safe for concurrent use.
type Broker struct {
	feature.Base

	core    *core.Core
	metrics *metrics
	links   links

	// running ends with Close.
	running    context.Context
	stop       context.CancelFunc
	background sync.WaitGroup
	// wakeMonitor tells [Broker.monitor] that the node has begun to listen, or has a new doubt.
	wakeMonitor chan struct{}

	// mu guards the following fields, and those of all subscribers.
	mu sync.Mutex
	// subscribers are all that are open, also those without a subscription.
	subscribers   map[*Subscriber]struct{}
	subscriptions subscriptions
	queues        queues
	listener      listener
	doubts        doubts
	notifier      notifier
	// waiting are the tasks in [Broker.await].
	waiting map[*task.Task]struct{}
}

// New returns the broker of a node. events are its keyspace notifications, unless the cluster has a
// setting for them. The caller must close the broker.
func New(c *core.Core, watcher *watch.Watcher, events Events) (*Broker, error) {
	b := &Broker{
		core:          c,
		wakeMonitor:   make(chan struct{}, 1),
		subscribers:   map[*Subscriber]struct{}{},
		subscriptions: newSubscriptions(),
		listener:      listener{sources: map[string]*source{}},
		// The node does not know which requests were abandoned before its start.
		doubts:   doubts{{why: reasonNodeDown}: {why: reasonNodeDown, channels: anyChannel}},
		notifier: notifier{watcher: watcher, defaults: events, events: events},
		waiting:  map[*task.Task]struct{}{},
	}
	b.links = links{broker: b, byNode: map[string]*link{}, announced: newAnnounced()}
	b.metrics = newMetrics(b)
	if err := b.metrics.register(c.Metrics); err != nil {
		return nil, err
	}
	b.running, b.stop = context.WithCancel(context.Background())
	b.background.Go(func() { b.monitor(b.running) })
	return b, nil
}

// PeerRoutes adds the routes on which the brokers of other nodes call.
func (b *Broker) PeerRoutes(mux *http.ServeMux) {
	mux.Handle(deliverEndpoint.Pattern(), deliverEndpoint.Serve(b.receive))
	mux.Handle(listenEndpoint.Pattern(), listenEndpoint.Serve(b.links.serveListen))
	mux.Handle(reportEndpoint.Pattern(), reportEndpoint.Serve(b.serveReport))
	mux.Handle(fenceEndpoint.Pattern(), fenceEndpoint.Serve(b.serveFence))
	mux.Handle(censusEndpoint.Pattern(), censusEndpoint.Serve(b.serveCensus))
	mux.Handle(eventsEndpoint.Pattern(), eventsEndpoint.Serve(b.serveEvents))
}

// Close ends the background work, and waits for it.
func (b *Broker) Close() {
	// Goroutines start only under one of the two locks, and only while running lasts.
	b.mu.Lock()
	b.links.mu.Lock()
	b.stop()
	b.links.mu.Unlock()
	b.mu.Unlock()
	b.background.Wait()
}

var (
	errOldCluster = command.ScriptError(command.Unsupported+"publish/subscribe needs protocol version %d: finish the upgrade of all nodes", protocol.PubSub)
	errNoLease    = api.Errorf(api.CodeUnavailable, "this node is not in contact with the cluster's leader, so it cannot publish or subscribe: retry, or use another node")
)

// Available returns an error if the node accepts no messages and subscriptions now.
func (b *Broker) Available() error {
	m, err := b.core.Map()
	switch {
	case err != nil:
		return err
	case !b.core.Cluster.HoldsLease():
		return errNoLease
	case m.Protocol < protocol.PubSub:
		return errOldCluster
	default:
		return nil
	}
}

// AwaitAvailable is like [Broker.Available], but waits for a lease until the caller's timeout.
func (b *Broker) AwaitAvailable(caller *route.Caller) error {
	if b.Available() == nil {
		return nil
	}
	return b.await(caller, b.Available)
}

// await calls try under the lock, until it returns anything but [api.ErrUnavailable], or the caller's
// time is up. It returns the last result.
func (b *Broker) await(caller *route.Caller, try func() error) error {
	deadline := time.Now().Add(caller.Timeout)
	for {
		again, err := b.tryLocked(caller.Task, try)
		if !again {
			return err
		}
		inTime := caller.Task.Await(caller.Context, deadline)
		b.mu.Lock()
		delete(b.waiting, caller.Task)
		b.mu.Unlock()
		if !inTime {
			return err
		}
	}
}

// tryLocked is one attempt of [Broker.await]. If another one should follow, the task is among the waiting.
func (b *Broker) tryLocked(t *task.Task, try func() error) (again bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	err = try()
	if errors.Is(err, api.ErrUnavailable) {
		b.waiting[t] = struct{}{}
		return true, err
	}
	return false, err
}

// wakeWaiting lets the tasks in [Broker.await] try again. The caller holds the lock.
func (b *Broker) wakeWaiting() {
	for t := range b.waiting {
		t.Wake()
	}
}

// monitor follows the map until the context ends. It also watches the time, while that matters.
func (b *Broker) monitor(ctx context.Context) {
	maps := b.core.Cluster.Watch(ctx)
	for {
		var tick <-chan time.Time
		if again := b.check(); again > 0 {
			tick = time.After(again)
		}
		select {
		case m, running := <-maps:
			if running {
				b.links.follow(m)
			} else {
				maps = nil
			}
		case <-tick:
		case <-b.wakeMonitor:
		case <-ctx.Done():
			return
		}
	}
}

// check disconnects the subscribers that may miss messages. It returns the time until the next check, or
// 0 if only a change needs one.
func (b *Broker) check() (again time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	m := b.followMap()
	b.checkSources()
	b.adjustFences(m)
	b.adjustNotifier()
	b.wakeWaiting()
	switch {
	case b.listener.active && len(b.doubts) > 0:
		return holdBackInterval
	case b.listener.active:
		return listenInterval
	default:
		return 0
	}
}

// followMap applies the newest map, and returns it. It may be nil. The caller holds the lock.
func (b *Broker) followMap() *clusterkit.Map {
	m := b.core.Cluster.Map()
	if m == nil || m.Version == b.listener.mapVersion {
		return m
	}
	b.listener.mapVersion = m.Version
	b.followSessions(m)
	b.notifier.events = b.notifier.eventsIn(m)
	for s := range b.subscribers {
		s.checkRights() // the users are in the map
	}
	return m
}

// signal wakes the goroutine that waits for a channel with room for one value.
func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
