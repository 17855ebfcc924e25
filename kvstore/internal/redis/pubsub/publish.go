package pubsub

import (
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// Publication is a message on its way to the other nodes.
type Publication struct {
	broker   *Broker
	message  *Message
	task     *task.Task
	deadline time.Time
	// pending is the number of other nodes for which the message is still queued or in flight.
	pending   atomic.Int32
	receivers atomic.Int64
	// lost is set if the message could not be sent to a living node.
	lost atomic.Bool
}

// Publish queues a message for the subscribers of this node, and for the other nodes. It waits only for a
// large message, and [Publication.Wait] does for the others.
//
// Sending begins only when the other connections that share the caller's goroutine have run too (see
// [task.Task]), so that the messages of many clients share a batch. Messages keep the order of the
// calls. The caller has checked [Broker.Available] and the client's rights.
func (b *Broker) Publish(caller *route.Caller, m *Message) *Publication {
	if m.isLarge() {
		return b.publishLarge(caller, m)
	}
	return b.publish(caller, m)
}

func (b *Broker) publish(caller *route.Caller, m *Message) *Publication {
	b.metrics.published.Inc()
	p := &Publication{broker: b, message: m, task: caller.Task}
	p.receivers.Store(int64(b.deliverLocally(m)))
	if b.links.add(p) {
		p.deadline = time.Now().Add(caller.Timeout)
		if len(b.largeTurn) > 0 { // this message is large, or may be queued behind a large one
			p.deadline = p.deadline.Add(largeDeliverTimeout)
		}
		caller.Task.Defer(&b.links)
	}
	return p
}

func (b *Broker) deliverLocally(m *Message) (receivers int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.deliver(m)
}

var errUnconfirmed = api.Errorf(api.CodeOutcomeUnknown, "another node has not confirmed the message: some subscribers may have it, and others not")

// Wait waits until the other nodes have the message, and returns the number of receivers on all nodes.
// If it returns no error, each subscriber either gets the message or is disconnected, even if this
// node dies now. The number leaves out the subscribers on nodes that the message did not reach.
func (p *Publication) Wait(caller *route.Caller) (receivers int, err error) {
	p.awaitLinks(caller)
	finished := p.pending.Load() == 0
	receivers = int(p.receivers.Load())
	if !finished {
		return receivers, errUnconfirmed
	}
	if !p.lost.Load() {
		return receivers, nil
	}
	if p.broker.links.inform(caller) != nil || p.broker.AwaitAvailable(caller) != nil {
		return receivers, errUnconfirmed
	}
	return receivers, nil
}

// awaitLinks waits until no link has the message any more, or until its deadline.
func (p *Publication) awaitLinks(caller *route.Caller) {
	if p.pending.Load() == 0 {
		return
	}
	defer caller.Task.Trace.Since(trace.Publish, time.Now())
	for p.pending.Load() > 0 {
		if !caller.Task.Await(caller.Context, p.deadline) {
			return
		}
	}
}

// finish records that one other node has passed the message to its receivers, or that sending to it
// has failed. After the last node, it wakes the publisher.
func (p *Publication) finish(receivers int) {
	p.receivers.Add(int64(receivers))
	if p.pending.Add(-1) == 0 {
		p.task.Wake()
	}
}
