package pubsub

import (
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// Publication is a message on its way to the other nodes.
type Publication struct {
	message  *Message
	task     *task.Task
	deadline time.Time
	// pending is the number of links that have not finished with the message.
	pending   atomic.Int32
	receivers atomic.Int64
}

// Publish passes a message to the subscribers of this node, and sends it to the other nodes when the
// caller's round ends. Messages keep the order of the calls. The caller has checked [Broker.Available]
// and its rights.
func (b *Broker) Publish(caller *route.Caller, m *Message) *Publication {
	b.metrics.published.Inc()
	p := &Publication{message: m, task: caller.Task}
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

// Wait returns the number of receivers on all nodes. It leaves out the nodes that have failed, or have
// not answered within the caller's timeout.
func (p *Publication) Wait(caller *route.Caller) int {
	for p.pending.Load() > 0 {
		if !caller.Task.Await(caller.Context, p.deadline) {
			break
		}
	}
	return int(p.receivers.Load())
}

// finish records the result of one link.
func (p *Publication) finish(receivers int) {
	p.receivers.Add(int64(receivers))
	if p.pending.Add(-1) == 0 {
		p.task.Wake()
	}
}

// ReportLoss disconnects the subscribers of all nodes. The caller has a request that may have committed,
// and whose messages it therefore can neither send nor drop.
func (b *Broker) ReportLoss() {
	b.links.countLoss()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.disconnectAll(reasonLoss, b.core.ID)
}
