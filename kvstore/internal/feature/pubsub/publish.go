package pubsub

import (
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// Publication is a message on its way to the other nodes.
type Publication struct {
	broker   *Broker
	message  *Message
	task     *task.Task
	deadline time.Time
	// pending is the number of links that have not finished with the message.
	pending   atomic.Int32
	receivers atomic.Int64
	// lost is set if a link to a living node has dropped the message.
	lost atomic.Bool
}

// Publish passes a message to the subscribers of this node, and sends it to the other nodes when the
// caller's round ends. Messages keep the order of the calls. The caller has checked [Broker.Available]
// and its rights.
func (b *Broker) Publish(caller *route.Caller, m *Message) *Publication {
	b.metrics.published.Inc()
	p := &Publication{broker: b, message: m, task: caller.Task}
	p.receivers.Store(int64(b.deliverLocally(m)))
	if b.links.add(p) {
		p.deadline = time.Now().Add(caller.Timeout)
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

// Wait returns the number of receivers on all nodes. Without an error, each subscriber gets the message or is
// disconnected, also if this node dies. The number leaves out those that are disconnected.
func (p *Publication) Wait(caller *route.Caller) (receivers int, err error) {
	for p.pending.Load() > 0 {
		if !caller.Task.Await(caller.Context, p.deadline) {
			break
		}
	}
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

// finish records the result of one link.
func (p *Publication) finish(receivers int) {
	p.receivers.Add(int64(receivers))
	if p.pending.Add(-1) == 0 {
		p.task.Wake()
	}
}
