package pubsub

import (
	"context"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// This file has the rules for large messages, which are those above 1 MiB. A handful of them would fill
// the queue of a link, or the memory for subscribers. So their publishers are slowed down instead.

const (
	// largeDeliverTimeout takes the place of [deliverTimeout] for a batch with a large message. It is
	// enough for a network of 2 MiB/s.
	largeDeliverTimeout = deliverTimeout + 8*time.Second
	// A large message waits for at most maxRoomWait while the subscribers of a node are behind by half of
	// [Broker.queueLimit]. It checks that at each roomInterval.
	maxRoomWait  = time.Second
	roomInterval = 5 * time.Millisecond
)

func (m *Message) isLarge() bool { return len(m.Payload) > limits.Small.Value }

func (b *batch) hasLarge() bool { return slices.ContainsFunc(b.messages, (*Message).isLarge) }

// publishLarge publishes a large message, and waits until the other nodes have it. A node publishes one
// at a time, so a link never has two, and other messages wait for only one.
func (b *Broker) publishLarge(caller *route.Caller, m *Message) *Publication {
	caller.Task.Leave()
	defer caller.Task.Return()
	began := time.Now()
	b.largeTurn <- struct{}{} // each earlier one has a deadline, and gives up when its node stops
	defer func() { <-b.largeTurn }()
	b.awaitRoom(caller.Context)
	caller.Task.Trace.Since(trace.Admission, began)
	p := b.publish(caller, m)
	p.awaitLinks(caller)
	return p
}

// awaitRoom lets the subscribers of this node catch up, before it queues a large message for them.
func (b *Broker) awaitRoom(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxRoomWait)
	defer cancel()
	for ctx.Err() == nil && !b.hasRoom() {
		_ = sleep.For(ctx, roomInterval)
	}
}

func (b *Broker) hasRoom() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queues.bytes < b.queueLimit()/2
}
