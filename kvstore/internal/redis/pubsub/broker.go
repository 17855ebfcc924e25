// Package pubsub passes published messages to the subscribers on all nodes. It stores nothing, and
// uses no log.
//
// Each node knows only its own subscribers. The node of a publisher sends each message over a [link]
// to every other node, which answers with the number of receivers. A node without subscribers says so,
// and gets no more messages until it has one again.
//
// A message is sent once, and can get lost. The package promises that no subscriber stays connected
// after it has missed one. To learn of losses, a node with subscribers asks all others for a [report]
// twice a second. It disconnects all its subscribers in these cases:
//
//   - Another node has failed to send it a message. Each link counts its losses, and sends that count
//     with each report and each batch of messages.
//   - Another node does not answer for some seconds.
//   - The node itself has no lease for some seconds, so that the others may take it for dead.
//
// Transactions and scripts publish after their commit, so their node first tells the others which
// channels they may use (see [announcement]). Only the subscribers of those channels are disconnected
// in these cases:
//
//   - Such a request has an unknown outcome.
//   - The session of its node has ended, which means that the map shows the node as dead or restarted.
//
// In both cases the request may commit even later. A [doubt] protects the clients that subscribe
// meanwhile.
//
// Only a node with a lease accepts messages and subscriptions. The map shows such a node as alive, so
// the other nodes know that they must send to it, and ask it for reports.
//
// DESIGN.md in this folder has the rules and their reasons.
package pubsub

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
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
	// wakeMonitor makes [Broker.monitor] run its checks now. It is signalled when the node gets its
	// first subscriber, or begins a [doubt].
	wakeMonitor chan struct{}
	// largeTurn has a token while a large message is being published.
	largeTurn chan struct{}

	// mu guards the following fields, and those of all subscribers.
	mu sync.Mutex
	// subscribers has each [Subscriber] that is not closed, including those without a subscription.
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
		largeTurn:     make(chan struct{}, 1),
		subscribers:   map[*Subscriber]struct{}{},
		subscriptions: newSubscriptions(),
		listener:      listener{sources: map[string]*source{}},
		// Before this node started, another may have died with a request that can still commit without
		// its messages. This node has no report of that, so it begins with a [doubt] about all channels.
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
	// Other code starts a goroutine only while it holds one of these two locks, and only if b.running
	// is not cancelled. So once b.running is cancelled under both locks, none can start during the
	// Wait.
	b.mu.Lock()
	b.links.mu.Lock()
	b.stop()
	b.links.mu.Unlock()
	b.mu.Unlock()
	b.background.Wait()
}

var errNoLease = api.Errorf(api.CodeUnavailable, "this node is not in contact with the cluster's leader, so it cannot publish or subscribe: retry, or use another node")

// Available returns an error if the node accepts no messages and subscriptions now.
func (b *Broker) Available() error {
	if _, err := b.core.Map(); err != nil {
		return err
	}
	if !b.core.Cluster.HoldsLease() {
		return errNoLease
	}
	return nil
}

// AwaitAvailable is like [Broker.Available], but waits for a lease until the caller's timeout.
func (b *Broker) AwaitAvailable(caller *route.Caller) error {
	if b.Available() == nil {
		return nil
	}
	return b.await(caller, b.Available)
}

// await calls try with b.mu held. While try returns [api.ErrUnavailable], await sleeps until
// [Broker.wakeWaiting] reports a change, and calls it again. It returns the last result, at the latest
// after the caller's timeout.
func (b *Broker) await(caller *route.Caller, try func() error) error {
	deadline := time.Now().Add(caller.Timeout)
	for {
		again, err := b.tryLocked(caller.Task, try)
		if !again {
			return err
		}
		began := time.Now()
		inTime := caller.Task.Await(caller.Context, deadline)
		caller.Task.Trace.Since(trace.Publish, began)
		b.mu.Lock()
		delete(b.waiting, caller.Task)
		b.mu.Unlock()
		if !inTime {
			return err
		}
	}
}

// tryLocked is one attempt of [Broker.await]. If another one should follow, it adds the task to
// b.waiting before it releases the lock, so that the task misses no wake-up.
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

// monitor calls [Broker.check] until the context ends: after each change of the cluster map, when it
// is woken, and periodically while the node has subscribers.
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

// check applies the newest map, and disconnects the subscribers that may miss messages. It also starts
// and stops the background work that subscribers need. It returns the time until the next check, or 0
// if none is needed until something changes.
func (b *Broker) check() (again time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	m := b.followMap()
	b.checkSources()
	b.adjustFences(m)
	b.adjustNotifier()
	b.dropStalled()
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

// followMap handles what has changed in the cluster map since its last call: nodes that have died or
// started, the setting for keyspace notifications, and the rights of users. It returns the map, which
// is nil if the node has none yet. The caller holds b.mu.
func (b *Broker) followMap() *clusterkit.Map {
	m := b.core.Cluster.Map()
	if m == nil || m.Version == b.listener.mapVersion {
		return m
	}
	b.listener.mapVersion = m.Version
	b.followSessions(m)
	b.notifier.events = b.notifier.eventsIn(m)
	for s := range b.subscribers {
		s.checkRights() // the map has the users, so a new one may have changed their rights
	}
	return m
}

// signal wakes the goroutine that receives from wake, and never blocks. The channel must have a buffer
// of one, which keeps the signal if that goroutine is busy.
func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
