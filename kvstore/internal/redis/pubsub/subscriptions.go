package pubsub

import "github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"

const (
	// These limit the memory of the subscriptions of one subscriber, and of a whole node. A
	// subscription counts as the length of its name plus subscriptionOverhead bytes.
	maxSubscriberNameBytes = 32 << 20
	maxNodeNameBytes       = 128 << 20
	subscriptionOverhead   = 256
)

// subscriptions is the index of all subscriptions on this node, by their kind and their channel or
// pattern. [Broker.mu] guards it.
type subscriptions struct {
	byName [kindCount]map[string]*topic
	// count and bytes are the number and the memory of all subscriptions.
	count, bytes int
	// toEvents is the number of subscribed channels and patterns that may match a keyspace
	// notification.
	toEvents int
}

// topic is a channel or a pattern that has subscribers on this node, with the messages that these have
// yet to read. For example, a message on "news.de" is queued in the topic of that channel, and in the
// topic of the pattern "news.*".
type topic struct {
	kind        Kind
	name        []byte
	subscribers map[*Subscriber]struct{}
	// oldest and tail are the ends of the linked list of unread messages. tail is an empty entry,
	// which gets the next message. caughtUp has the [cursor] of each subscription that has read all
	// messages.
	oldest, tail *entry
	caughtUp     []*cursor
}

func newSubscriptions() subscriptions {
	var all subscriptions
	for kind := range kindCount {
		all.byName[kind] = map[string]*topic{}
	}
	return all
}

// add adds a subscription that does not exist, and returns its [topic].
func (all *subscriptions) add(s *Subscriber, kind Kind, name string) *topic {
	t := all.byName[kind][name]
	if t == nil {
		t = &topic{kind: kind, name: []byte(name), subscribers: map[*Subscriber]struct{}{}, tail: new(entry)}
		t.oldest = t.tail
		all.byName[kind][name] = t
		if mayReceiveEvents(kind, t.name) {
			all.toEvents++
		}
	}
	t.subscribers[s] = struct{}{}
	all.count++
	all.bytes += subscriptionOverhead + len(name)
	return t
}

// remove removes a subscription that exists.
func (all *subscriptions) remove(s *Subscriber, kind Kind, name string) {
	t := all.byName[kind][name]
	delete(t.subscribers, s)
	if len(t.subscribers) == 0 {
		delete(all.byName[kind], name)
		if mayReceiveEvents(kind, t.name) {
			all.toEvents--
		}
	}
	all.count--
	all.bytes -= subscriptionOverhead + len(name)
}

// deliver queues a message for the subscribers of this node, and returns their number. A subscriber
// counts once for the channel, and once for each pattern. The caller holds the lock.
func (b *Broker) deliver(m *Message) (receivers int) {
	if t := b.subscriptions.byName[m.Kind][string(m.Channel)]; t != nil {
		b.queues.append(t, m)
		receivers += t.countReceivers(m)
	}
	if m.Kind == Channel {
		for _, t := range b.subscriptions.byName[Pattern] {
			if datatype.MatchGlob(t.name, m.Channel) {
				b.queues.append(t, m)
				receivers += t.countReceivers(m)
			}
		}
	}
	b.metrics.delivered.Add(float64(receivers))
	b.limitQueues()
	return receivers
}

// countReceivers returns how many subscribers of the topic may receive a message, for the reply to
// PUBLISH. On most channels all may, because their rights were checked when they subscribed. Only on
// the store's own channels does it check each. It skips that for a keyspace notification, whose count
// no client sees.
func (t *topic) countReceivers(m *Message) (receivers int) {
	if m.about != nil || !mayBeOfStore(m.Channel) {
		return len(t.subscribers)
	}
	for s := range t.subscribers {
		if s.mayReceive(m) {
			receivers++
		}
	}
	return receivers
}

// delivery returns a message as the subscribers of the topic get it.
func (t *topic) delivery(m *Message) Delivery {
	d := Delivery{Message: m, Via: t.kind}
	if t.kind == Pattern {
		d.Pattern = t.name
	}
	return d
}

// disconnect disconnects the subscribers of a topic, and returns their number.
func (t *topic) disconnect(why reason) int {
	count := len(t.subscribers)
	for s := range t.subscribers {
		s.disconnect(why)
	}
	return count
}

// disconnectFrom disconnects the subscribers of some channels, because they may miss messages of a node.
// The caller holds the lock.
func (b *Broker) disconnectFrom(channels prefixes, why reason, node string) {
	count := 0
	for kind := range kindCount {
		for _, t := range b.subscriptions.byName[kind] {
			if channels.concern(kind, t.name) {
				count += t.disconnect(why)
			}
		}
	}
	if count > 0 {
		b.core.Log.Warn("disconnecting subscribers, because they may miss messages", "reason", why, "peer", node, "subscribers", count)
	}
}

// nameLimit is [maxNodeNameBytes], or less on a node with little memory.
func (b *Broker) nameLimit() int { return min(maxNodeNameBytes, b.core.Buffers.Limit()) }
