package pubsub

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// Conn is the connection of a subscriber. Any goroutine may call the functions, which must not block.
type Conn struct {
	// Wake asks the task of the connection to call [Subscriber.Take].
	Wake  func()
	Close func()
}

// Delivery is a message for one subscription.
type Delivery struct {
	*Message
	// Via is the kind of the subscription. Pattern is set if that is a pattern.
	Via     Kind
	Pattern []byte
}

// Subscriber has the subscriptions of one connection. Only the task of that connection calls its
// methods. [Broker.mu] guards its fields.
//
// Invariant: each message that was published for one of its subscriptions is queued for it or was
// taken, or else the subscriber is disconnected. A disconnected subscriber has no subscriptions and no
// queued messages, and gets none again.
type Subscriber struct {
	broker *Broker
	conn   Conn
	// rights is nil for a client that may do everything. user is the user behind them, as
	// [Subscriber.checkRights] last read it.
	rights Permissions
	user   api.User

	names     [kindCount]map[string]*cursor
	nameBytes int
	// heldSince is when a SUBSCRIBE of this connection first had to wait for a [doubt] to end. It is
	// zero before that, and is reset by a SUBSCRIBE that finds no doubt.
	heldSince time.Time

	// behind has the [cursor] of each subscription with unread messages. waiting says whether there
	// are any. It is atomic, so that the connection can check it without the lock.
	behind  cursorHeap
	waiting atomic.Bool
	// taken are the messages that the connection is sending, and takenBytes is their size.
	taken      []Delivery
	takenBytes int
	// These fields let [Broker.dropStalled] find a client that has stopped reading. progressed is set
	// if the client has read something since the last check. checkedBytes is the size of its queued
	// messages at that check. bytesAtProgress is their size at the last check that found progressed
	// set, and progressedAt is the time of that check.
	progressed                    atomic.Bool
	checkedBytes, bytesAtProgress int
	progressedAt                  time.Time

	disconnected bool
}

// NewSubscriber returns a subscriber without subscriptions. The caller must close it.
func (b *Broker) NewSubscriber(conn Conn, rights Permissions) *Subscriber {
	s := &Subscriber{broker: b, conn: conn, rights: rights, user: userOf(rights), progressedAt: time.Now()}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.subscribers[s] = struct{}{}
	return s
}

// Close ends all subscriptions, and drops the messages that wait.
func (s *Subscriber) Close() {
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	s.clear()
	delete(s.broker.subscribers, s)
}

// Counts are the numbers of the subscriptions of a subscriber, by [Kind].
type Counts [kindCount]int

func (s *Subscriber) counts() (counts Counts) {
	for kind := range kindCount {
		counts[kind] = len(s.names[kind])
	}
	return counts
}

func (s *Subscriber) subscribed() bool { return s.nameBytes > 0 }

// Change is the result of subscribing to one channel or pattern, or of unsubscribing from it. Redis
// sends one reply for each.
type Change struct {
	Name string
	// Counts are the connection's numbers of subscriptions after this change.
	Counts Counts
}

var (
	errDisconnected   = api.Errorf(api.CodeConflict, "the subscriber was disconnected")
	errSubscriberFull = api.Errorf(api.CodeTooLarge, "the subscriptions of this connection would take more than %d MiB: use patterns, or several connections", maxSubscriberNameBytes>>20)
)

// Subscribe subscribes to all the names, or to none if it returns an error. After it has returned, the
// subscriber gets each message that is published for them on any node, or is disconnected. For that,
// it may have to wait until the other nodes have agreed to send their messages. After the caller's
// timeout, it returns [api.ErrUnavailable].
func (s *Subscriber) Subscribe(caller *route.Caller, kind Kind, names [][]byte) (changes []Change, err error) {
	b := s.broker
	err = b.await(caller, func() error {
		if err := s.check(kind, names); err != nil {
			return err
		}
		if err := b.hearsAll(); err != nil {
			return err
		}
		if slices.ContainsFunc(names, func(name []byte) bool { return mayReceiveEvents(kind, name) }) {
			if err := b.hearsEvents(); err != nil {
				return err
			}
		}
		if err := s.holdBack(kind, names); err != nil {
			return err
		}
		if s.disconnected {
			return errDisconnected
		}
		for _, name := range names {
			changes = append(changes, s.add(kind, string(name)))
		}
		return nil
	})
	return changes, err
}

// check returns an error if the subscriber may not have the subscriptions, or has no room for them.
func (s *Subscriber) check(kind Kind, names [][]byte) error {
	size := 0
	for _, name := range names {
		if err := checkSubscription(s.rights, kind, name); err != nil {
			return err
		}
		if _, exists := s.names[kind][string(name)]; !exists {
			size += subscriptionOverhead + len(name)
		}
	}
	switch {
	case s.nameBytes+size > maxSubscriberNameBytes:
		return errSubscriberFull
	case s.broker.subscriptions.bytes+size > s.broker.nameLimit():
		return api.Errorf(api.CodeTooLarge, "the subscriptions on this node would take more than %d MiB: use patterns, or another node", s.broker.nameLimit()>>20)
	default:
		return nil
	}
}

func (s *Subscriber) add(kind Kind, name string) Change {
	if s.names[kind] == nil {
		s.names[kind] = map[string]*cursor{}
	}
	if _, exists := s.names[kind][name]; !exists {
		s.names[kind][name] = s.broker.subscriptions.add(s, kind, name).newCursor(s)
		s.nameBytes += subscriptionOverhead + len(name)
	}
	return Change{Name: name, Counts: s.counts()}
}

// Unsubscribe removes the subscriptions to some names. Without names, it removes all of this kind. The
// subscriber still gets the messages that are already queued for them.
func (s *Subscriber) Unsubscribe(kind Kind, names [][]byte) (changes []Change) {
	s.broker.mu.Lock()
	defer s.broker.mu.Unlock()
	for _, name := range names {
		changes = append(changes, s.remove(kind, string(name)))
	}
	if len(names) == 0 {
		for _, name := range slices.Sorted(maps.Keys(s.names[kind])) {
			changes = append(changes, s.remove(kind, name))
		}
	}
	return changes
}

func (s *Subscriber) remove(kind Kind, name string) Change {
	if c := s.names[kind][name]; c != nil {
		s.broker.queues.stop(c)
		delete(s.names[kind], name)
		s.nameBytes -= subscriptionOverhead + len(name)
		s.broker.subscriptions.remove(s, kind, name)
	}
	return Change{Name: name, Counts: s.counts()}
}

// clear removes all subscriptions and all messages.
func (s *Subscriber) clear() {
	for kind := range kindCount {
		for name := range s.names[kind] {
			s.remove(kind, name)
		}
	}
	s.dropQueue()
}

// disconnect closes the connection. The caller holds the lock.
func (s *Subscriber) disconnect(why reason) {
	s.broker.metrics.disconnects.WithLabelValues(string(why)).Inc()
	s.disconnected = true
	s.clear()
	s.conn.Close()
}

func (s *Subscriber) disconnectSlow() {
	s.broker.core.Log.Warn("disconnecting a subscriber: it reads its messages too slowly", "queued_bytes", s.checkedBytes)
	s.disconnect(reasonSlow)
}
