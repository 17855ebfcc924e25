package resp

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file is the side of publish/subscribe that belongs to one Redis connection.
// It turns commands into calls of a [pubsub.Broker], and results and messages into the replies of
// Redis.

// Push is a reply that a connection gets besides the answers to its commands. Version 2 of the protocol
// sends it as a list.
type Push = []message.Reply

// words are the first items of the pushes for one kind of subscription.
type words struct{ subscribe, unsubscribe, message message.Reply }

var wordsOf = [...]words{
	pubsub.Channel: {message.Value("subscribe"), message.Value("unsubscribe"), message.Value("message")},
	pubsub.Pattern: {message.Value("psubscribe"), message.Value("punsubscribe"), message.Value("pmessage")},
	pubsub.Shard:   {message.Value("ssubscribe"), message.Value("sunsubscribe"), message.Value("smessage")},
}

// subscriptions has the subscriptions of one connection. Only the task of the connection uses it.
type subscriptions struct {
	broker *pubsub.Broker
	conn   pubsub.Conn
	// send encodes a push, and keeps no reference to its list.
	send func(Push)
	// subscriber is nil while there are no subscriptions.
	subscriber *pubsub.Subscriber
	counts     pubsub.Counts
}

// newSubscriptions returns an empty set, whose pushes go to send. The caller must clear it at the end.
func newSubscriptions(broker *pubsub.Broker, conn pubsub.Conn, send func(Push)) *subscriptions {
	return &subscriptions{broker: broker, conn: conn, send: send}
}

// Counts returns the numbers of the subscriptions. A nil set has none.
func (s *subscriptions) Counts() pubsub.Counts {
	if s == nil {
		return pubsub.Counts{}
	}
	return s.counts
}

// Active reports whether there is a subscription. The set may be nil.
func (s *subscriptions) Active() bool { return s != nil && s.subscriber != nil }

// Subscribe implements SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE, and sends their confirmations.
func (s *subscriptions) Subscribe(caller *route.Caller, rights pubsub.Permissions, kind pubsub.Kind, names message.Args) error {
	if s.subscriber == nil {
		s.subscriber = s.broker.NewSubscriber(s.conn, rights)
	}
	changes, err := s.subscriber.Subscribe(caller, kind, names)
	s.confirm(wordsOf[kind].subscribe, kind, changes)
	return err
}

// Unsubscribe implements UNSUBSCRIBE, PUNSUBSCRIBE and SUNSUBSCRIBE. It sends the messages that were
// published before, and then the confirmations.
func (s *subscriptions) Unsubscribe(kind pubsub.Kind, names message.Args) {
	var changes []pubsub.Change
	if s.subscriber != nil {
		changes = s.subscriber.Unsubscribe(kind, names)
		s.SendMessages()
	} else {
		for _, name := range names {
			changes = append(changes, pubsub.Change{Name: string(name)})
		}
	}
	if len(changes) == 0 {
		s.send(Push{wordsOf[kind].unsubscribe, {}, countFor(kind, s.counts)})
	}
	s.confirm(wordsOf[kind].unsubscribe, kind, changes)
}

// confirm sends a push for each change.
func (s *subscriptions) confirm(word message.Reply, kind pubsub.Kind, changes []pubsub.Change) {
	for _, change := range changes {
		s.counts = change.Counts
		s.send(Push{word, message.Value(change.Name), countFor(kind, change.Counts)})
	}
	if s.counts == (pubsub.Counts{}) {
		s.Clear()
	}
}

// countFor returns the number in a confirmation. Redis counts shard channels apart from the others.
func countFor(kind pubsub.Kind, counts pubsub.Counts) message.Reply {
	if kind == pubsub.Shard {
		return message.Number(counts[pubsub.Shard])
	}
	return message.Number(counts[pubsub.Channel] + counts[pubsub.Pattern])
}

// SendMessages sends the messages that wait now. It leaves later ones, so that a flood of them does not
// keep the connection from its commands. The set must be active.
func (s *subscriptions) SendMessages() {
	left := s.subscriber.Queued()
	if left == 0 {
		return
	}
	defer s.subscriber.Release()
	var push Push
	for left > 0 {
		deliveries := s.subscriber.Take(left)
		if len(deliveries) == 0 { // the subscriber was disconnected, or may not receive the rest
			return
		}
		left -= len(deliveries)
		for _, d := range deliveries {
			push = append(push[:0], wordsOf[d.Via].message)
			if d.Via == pubsub.Pattern {
				push = append(push, message.Value(d.Pattern))
			}
			push = append(push, message.Value(d.Channel), message.Value(d.Payload))
			s.send(push)
		}
	}
}

// NoteProgress records that the client has read a part of its messages. The set may be nil.
func (s *subscriptions) NoteProgress() {
	if s.Active() {
		s.subscriber.NoteProgress()
	}
}

// SetPermissions replaces the permissions after a login. The set may be nil.
func (s *subscriptions) SetPermissions(rights pubsub.Permissions) {
	if s.Active() {
		s.subscriber.SetPermissions(rights)
	}
}

// Clear ends all subscriptions without a confirmation. The set may be nil.
func (s *subscriptions) Clear() {
	if s.Active() {
		s.subscriber.Close()
		s.subscriber = nil
		s.counts = pubsub.Counts{}
	}
}
