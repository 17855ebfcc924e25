package pubsub

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"runtime"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// eventsKey is the key in the cluster's metadata under which [Broker.SetEvents] stores
// notify-keyspace-events. If it is set, it overrides each node's own setting.
const eventsKey = kvwire.KeyspaceEventsMetadataKey

// notifier makes the keyspace notifications for the subscribers of this node, from a watch of all keys
// of the cluster. Each node makes its own, so notifications are never sent between nodes. [Broker.mu]
// guards it.
type notifier struct {
	watcher *watch.Watcher
	// defaults are the node's own setting, and events those that are in force.
	defaults, events Events
	// needed is the last time at which a subscription to notifications existed, or was being made. The
	// watch stops [linger] after that.
	needed time.Time
	// stop cancels the goroutine that runs the watch, and is nil while none does. watching is set from
	// the watch's first event, after which it misses no change, until it fails or is stopped.
	stop     context.CancelFunc
	watching bool
	// failure is why the last watch has ended, or nil.
	failure error
}

func (n *notifier) eventsIn(m *clusterkit.Map) Events {
	text, set := m.Metadata[eventsKey]
	events, err := ParseEvents(text)
	if !set || err != nil {
		return n.defaults
	}
	return events
}

// Events returns the keyspace notifications that are in force.
func (b *Broker) Events() Events {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.followMap()
	return b.notifier.events
}

// adjustNotifier starts the watch of all keys if notifications are enabled and have subscribers. It
// stops the watch when they are disabled, or have had no subscriber for [linger]. The caller holds
// b.mu.
func (b *Broker) adjustNotifier() {
	n := &b.notifier
	if b.subscriptions.toEvents > 0 {
		n.needed = time.Now()
	}
	wanted := n.events.enabled() && b.listener.active && time.Since(n.needed) < linger
	switch {
	case wanted && n.stop == nil && b.running.Err() == nil:
		ctx, stop := context.WithCancel(b.running)
		n.stop = stop
		b.background.Go(func() { b.watchKeys(ctx) })
	case !wanted && n.stop != nil:
		n.stop()
		n.stop = nil
		n.watching = false
	}
}

var errStarting = errors.New("it needs a primary for each partition: retry")

// hearsEvents starts the watch for keyspace notifications if necessary. It returns an error until that
// watch reports all changes, because a subscriber would miss some before. It returns nil if
// notifications are disabled. The caller holds b.mu.
func (b *Broker) hearsEvents() error {
	n := &b.notifier
	n.needed = time.Now()
	b.adjustNotifier()
	if n.events.enabled() && !n.watching {
		return api.Errorf(api.CodeUnavailable, "the watch for keyspace notifications has not started: %v", cmp.Or(n.failure, errStarting))
	}
	return nil
}

// watchKeys watches all keys for keyspace notifications, until the context ends. If the watch fails,
// for example because a log no longer has the changes, it disconnects the subscribers of notifications
// and starts a new watch.
func (b *Broker) watchKeys(ctx context.Context) {
	all := watch.Subscription{Database: kvwire.AllDatabases}
	for ctx.Err() == nil {
		err := b.notifier.watcher.Watch(ctx, all, func(e api.WatchEvent) error { return b.notify(ctx, e.Changes) })
		b.endWatch(ctx, err)
		_ = sleep.For(ctx, listenInterval)
	}
}

// changesAtOnce is how many changes become notifications while [Broker.mu] is held. A large request has
// a hundred times as many, and no subscriber can read meanwhile.
const changesAtOnce = 1024

// notify turns changes of keys into keyspace notifications, and queues these for the subscribers of
// this node.
func (b *Broker) notify(ctx context.Context, changes []api.Change) error {
	for len(changes) > changesAtOnce {
		if err := b.notifySome(ctx, changes[:changesAtOnce]); err != nil {
			return err
		}
		changes = changes[changesAtOnce:]
		runtime.Gosched() // a connection that waits for the lock gets it first
	}
	return b.notifySome(ctx, changes)
}

func (b *Broker) notifySome(ctx context.Context, changes []api.Change) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if ctx.Err() != nil { // this watch was stopped, and a newer one may report the same changes
		return ctx.Err()
	}
	if !b.notifier.watching {
		b.notifier.watching = true
		b.notifier.failure = nil
		b.wakeWaiting()
	}
	for _, change := range changes {
		for _, m := range b.notifier.events.messagesFor(change) {
			b.deliver(m)
		}
	}
	return nil
}

// endWatch disconnects the subscribers that miss notifications, because the watch has failed.
func (b *Broker) endWatch(ctx context.Context, cause error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	b.notifier.watching = false
	b.notifier.failure = cause
	count := 0
	for kind := range kindCount {
		for _, t := range b.subscriptions.byName[kind] {
			if mayReceiveEvents(kind, t.name) {
				count += t.disconnect(reasonLoss)
			}
		}
	}
	if count > 0 {
		b.core.Log.Warn("disconnecting the subscribers of keyspace notifications, because their watch has failed", "err", cause, "subscribers", count)
	}
}

// eventsEndpoint asks a node to confirm a new value of notify-keyspace-events. The node answers when
// it has that setting, and its subscribers get the notifications that it selects.
var eventsEndpoint = peer.Endpoint[string, peer.None]{
	Method:   http.MethodPost,
	Path:     engine.Path + "pubsub/events",
	Question: peer.JSON[string](),
	Timeout:  deliverTimeout,
	ReadOnly: true,
}

var errOtherEvents = api.Errorf(api.CodeUnavailable, "the node has another setting")

func (b *Broker) serveEvents(ctx context.Context, letters string) (peer.None, error) {
	caller := route.Caller{Context: ctx, Task: task.New(), Timeout: deliverTimeout}
	defer caller.Task.Close()
	return peer.None{}, b.await(&caller, func() error {
		b.followMap()
		switch {
		case b.notifier.events.String() != letters:
			return errOtherEvents
		case b.subscriptions.toEvents == 0:
			return nil
		default:
			return b.hearsEvents()
		}
	})
}

// SetEvents sets the keyspace notifications of the whole cluster, and waits until all nodes send them.
// The setting stays after restarts. It blocks.
func (b *Broker) SetEvents(ctx context.Context, rights Permissions, events Events) error {
	if err := checkRole(rights, api.RoleOperator); err != nil {
		return err
	}
	letters := events.String()
	if err := b.core.Cluster.SetMetadata(ctx, eventsKey, letters); err != nil {
		return route.MetadataError(err)
	}
	results := peer.AskAll(ctx, b.core.Cluster.Map().Nodes, func(ctx context.Context, n *clusterkit.Node) (peer.None, error) {
		switch {
		case n.ID == b.core.ID:
			return b.serveEvents(ctx, letters)
		case !n.Alive:
			return peer.None{}, nil
		default:
			return eventsEndpoint.Call(ctx, b.core.Engine.Peers(), n.IP, letters)
		}
	})
	for _, r := range results {
		if r.Err != nil {
			return api.Errorf(api.CodeOutcomeUnknown, "the setting is stored, but node %s has not confirmed it: %v", r.Node.ID, r.Err)
		}
	}
	return nil
}
