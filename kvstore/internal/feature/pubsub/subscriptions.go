package pubsub

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/keyspace"
)

const (
	// The limits for the memory of the subscriptions of one subscriber, and of a node. Each counts
	// subscriptionOverhead bytes more than its name.
	maxSubscriberNameBytes = 32 << 20
	maxNodeNameBytes       = 128 << 20
	subscriptionOverhead   = 256
)

// subscriptions finds the subscribers of a message. The lock of the broker guards it.
type subscriptions struct {
	byName [kindCount]map[string]*topic
	// count and bytes are the number and the memory of all subscriptions.
	count, bytes int
	// toEvents is the number of topics that may receive keyspace notifications.
	toEvents int
}

// topic is a channel or a pattern that has subscribers.
type topic struct {
	name        []byte
	subscribers map[*Subscriber]struct{}
}

func newSubscriptions() subscriptions {
	var all subscriptions
	for kind := range kindCount {
		all.byName[kind] = map[string]*topic{}
	}
	return all
}

// add adds a subscription that does not exist.
func (all *subscriptions) add(s *Subscriber, kind Kind, name string) {
	t := all.byName[kind][name]
	if t == nil {
		t = &topic{name: []byte(name), subscribers: map[*Subscriber]struct{}{}}
		all.byName[kind][name] = t
		if mayReceiveEvents(kind, t.name) {
			all.toEvents++
		}
	}
	t.subscribers[s] = struct{}{}
	all.count++
	all.bytes += subscriptionOverhead + len(name)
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
		receivers += t.deliver(Delivery{Message: m, Via: m.Kind})
	}
	if m.Kind == Channel {
		for _, t := range b.subscriptions.byName[Pattern] {
			if keyspace.Match(t.name, m.Channel) {
				receivers += t.deliver(Delivery{Message: m, Via: Pattern, Pattern: t.name})
			}
		}
	}
	b.metrics.delivered.Add(float64(receivers))
	b.relieve()
	return receivers
}

func (t *topic) deliver(d Delivery) (receivers int) {
	for s := range t.subscribers {
		if s.mayReceive(d.Message) && s.enqueue(d) {
			receivers++
		}
	}
	return receivers
}

// disconnect disconnects the subscribers of a topic, and returns their number.
func (t *topic) disconnect(why reason) int {
	count := len(t.subscribers)
	for s := range t.subscribers {
		s.disconnect(why)
	}
	return count
}

// relieve disconnects the subscribers with the longest queues, while all queues together are too large.
func (b *Broker) relieve() {
	for b.queuedBytes > maxNodeQueueBytes {
		var slowest *Subscriber
		for s := range b.subscribers {
			if slowest == nil || s.queuedBytes > slowest.queuedBytes {
				slowest = s
			}
		}
		slowest.disconnectSlow()
	}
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
