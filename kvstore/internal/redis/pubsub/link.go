package pubsub

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// This file sends published messages to the other nodes. listen.go has the side that receives them.

const (
	// deliverTimeout is how long a node waits for the answer to a batch of messages. The messages then
	// count as lost. Most other calls of this package use the same timeout.
	deliverTimeout = 2 * time.Second
	// A batch is the messages that a node sends to another in one call. It ends with the message that
	// reaches one of these limits.
	maxBatchMessages = 4096
	maxBatchBytes    = 1 << 20
	// maxLinkBytes limits the size of the messages that wait to be sent to one node. A message for
	// several nodes is in memory only once, so the limits do not add up.
	maxLinkBytes = 64 << 20
)

var deliverEndpoint = peer.Endpoint[batch, batchAnswer]{
	Method:           http.MethodPost,
	Path:             engine.Path + "pubsub/deliver",
	Question:         peer.Encoding[batch]{Encode: encodeBatch, Decode: decodeBatch},
	Answer:           peer.JSON[batchAnswer](),
	MaxQuestionBytes: 2*maxBatchBytes + limits.MaxValue,
	MaxAnswerBytes:   16 * maxBatchMessages,
	Timeout:          largeDeliverTimeout,
	Lane:             peer.Long, // this lane does not limit its calls, but a link makes only one at a time
}

// links has this node's [link] to each other node, and the channels that it announces to all of them.
type links struct {
	broker *Broker

	// mu guards the following fields, and those of all links.
	mu        sync.Mutex
	byNode    map[string]*link
	announced announced
}

// link carries the published messages of this node to one other node. It is a queue with a goroutine,
// which has one batch of messages in flight and collects the next one meanwhile.
//
// Invariant: the other node gets each message in order, unless it has said that it has no subscribers.
// If a message is dropped for another reason, losses rises before a later one is sent. For example, if
// the batch with message 5 times out, message 6 arrives with a higher count. The receiver then
// disconnects its subscribers, so none sees 6 without 5.
type link struct {
	node string
	wake chan struct{}
	// stop ends the goroutine that sends the messages. abort, if set, cancels the batch that is in
	// flight.
	stop, abort context.CancelFunc

	queue       []*Publication
	queuedBytes int
	losses      lossCount
	promise     promise
	// state says what happens to new messages. stateIn is this node's [sender.Incarnation] at the time
	// when state was set. If that has risen since, state is reset to open. This node has counted as
	// dead in between, so the other one may have got subscribers without telling it.
	state   linkState
	stateIn uint64
	// listens counts the other node's calls of [listenEndpoint]. If it rises while a batch is in
	// flight, an answer of "no subscribers" may be outdated.
	listens uint64
}

// linkState says what a [link] does with new messages. Each call of [listenEndpoint] by the other node
// sets it to open.
type linkState int

const (
	// open sends new messages to the other node.
	open linkState = iota
	// quiet skips new messages, because the other node has said that it has no subscribers.
	quiet
	// broken drops new messages and counts them as lost, after a batch has failed or the queue has
	// overflowed. So publishers wait only once for a node that does not answer.
	broken
)

// to returns the [link] to a node. If there is none, it creates one and starts its goroutine. The caller
// holds ls.mu.
func (ls *links) to(node string) *link {
	if l := ls.byNode[node]; l != nil {
		return l
	}
	ctx, stop := context.WithCancel(ls.broker.running)
	l := &link{node: node, wake: make(chan struct{}, 1), stop: stop, losses: lossCount{Link: rand.Uint64()}}
	ls.byNode[node] = l
	if ctx.Err() == nil {
		ls.broker.background.Go(func() { ls.run(ctx, l) })
	}
	return l
}

// self returns this node's ID, with the [sender.Incarnation] that a map shows for it.
func (b *Broker) self(m *clusterkit.Map) sender {
	self := sender{Node: b.core.ID}
	if n := m.Node(b.core.ID); n != nil {
		self.Incarnation = n.Incarnation
	}
	return self
}

// add queues a message for all nodes that may have subscribers, and reports whether there are any.
func (ls *links) add(p *Publication) (queued bool) {
	cluster := ls.broker.core.Cluster
	// A request can commit, and then publish, after this node's lease has expired. The other nodes may
	// take this one for dead by then, and no longer tell it when they get subscribers. So without a
	// lease, the message also goes to nodes that have said that they have none.
	leased := cluster.HoldsLease()
	ls.mu.Lock()
	defer ls.mu.Unlock()
	m := cluster.Map()
	self := ls.broker.self(m)
	for i := range m.Nodes {
		n := &m.Nodes[i]
		if n.ID == self.Node {
			continue
		}
		l := ls.to(n.ID)
		if l.stateIn != self.Incarnation || l.state == quiet && !leased {
			l.state = open
			l.stateIn = self.Incarnation
		}
		switch {
		case !n.Alive:
			l.losses.Count++
		case l.state == broken:
			l.lose(p)
		case l.state == quiet:
		case l.queuedBytes+p.message.Size() > maxLinkBytes:
			ls.fail(l, "too many messages wait for it")
			l.lose(p)
		default:
			p.pending.Add(1)
			l.queue = append(l.queue, p)
			l.queuedBytes += p.message.Size()
			queued = true
		}
	}
	return queued
}

// Flush starts to send the messages that wait. It implements [task.Flusher].
func (ls *links) Flush() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, l := range ls.byNode {
		if len(l.queue) > 0 {
			signal(l.wake)
		}
	}
}

// run sends the messages of a [link] until the context ends.
func (ls *links) run(ctx context.Context, l *link) {
	for {
		if sent := ls.sendBatch(ctx, l); sent {
			continue
		}
		select {
		case <-l.wake:
		case <-ctx.Done():
			return
		}
	}
}

// sendBatch sends the first messages of the queue. It returns false if there are none.
func (ls *links) sendBatch(ctx context.Context, l *link) bool {
	ctx, abort := context.WithCancel(ctx)
	defer abort()
	ls.mu.Lock()
	sent := l.takeBatch()
	losses := l.losses
	listens := l.listens
	l.abort = abort
	ls.mu.Unlock()
	if len(sent) == 0 {
		return false
	}

	m := ls.broker.core.Cluster.Map()
	b := batch{from: ls.broker.self(m), losses: losses}
	for _, p := range sent {
		b.messages = append(b.messages, p.message)
	}
	answer, err := ls.call(ctx, m.Node(l.node), b)

	ls.mu.Lock()
	defer ls.mu.Unlock()
	if err != nil {
		l.queue = slices.Concat(sent, l.queue)
		ls.fail(l, err.Error())
		return true
	}
	// Stop sending to a node that has no subscribers, unless it may have got some since it answered. It
	// may have if it has asked for messages since the batch was sent. It may also if this node was
	// taken for dead meanwhile, which raises its incarnation, because dead nodes are not asked.
	if answer.Quiet && l.listens == listens && l.stateIn == b.from.Incarnation {
		l.state = quiet
	}
	for i, p := range sent {
		p.finish(answer.Receivers[i])
	}
	return true
}

// takeBatch removes the messages of one batch from the queue.
func (l *link) takeBatch() []*Publication {
	count, size := 0, 0
	for count < min(len(l.queue), maxBatchMessages) && size < maxBatchBytes {
		size += l.queue[count].message.Size()
		count++
	}
	taken := slices.Clone(l.queue[:count])
	clear(l.queue[:count])
	l.queue = l.queue[count:]
	l.queuedBytes -= size
	return taken
}

// call sends a batch to a node, which is nil if it has left the cluster.
func (ls *links) call(ctx context.Context, to *clusterkit.Node, b batch) (batchAnswer, error) {
	if to == nil || !to.Alive {
		return batchAnswer{}, peer.ErrDown
	}
	if !b.hasLarge() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, deliverTimeout)
		defer cancel()
	}
	ls.broker.metrics.batches.Inc()
	answer, err := deliverEndpoint.Call(ctx, ls.broker.core.Engine.Peers(), to.IP, b)
	if err == nil && len(answer.Receivers) != len(b.messages) {
		return batchAnswer{}, peer.ErrMalformed
	}
	return answer, err
}

// fail drops the messages that wait for a node, and counts them as lost. The [link] then drops new ones
// too, until that node asks for messages again. The caller holds ls.mu.
func (ls *links) fail(l *link, cause string) {
	if l.state != broken {
		ls.broker.metrics.brokenLinks.Inc()
		ls.broker.core.Log.Warn("cannot pass published messages to a node; it disconnects its subscribers", "peer", l.node, "err", cause)
	}
	l.state = broken
	for _, p := range l.queue {
		l.lose(p)
		p.finish(0)
	}
	l.queue = nil
	l.queuedBytes = 0
}

// lose records that the other node does not get a message. That node learns it from the higher count
// in the next batch or [report], and disconnects its subscribers. The caller holds [links.mu].
func (l *link) lose(p *Publication) {
	p.lost.Store(true)
	l.losses.Count++
	l.promise.change()
}

// follow applies a new cluster map. It cancels the batches in flight to dead nodes, so that no
// publisher waits for them, and deletes the links to nodes that have left the cluster.
func (ls *links) follow(m *clusterkit.Map) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for id, l := range ls.byNode {
		n := m.Node(id)
		switch {
		case n == nil:
			l.stop()
			delete(ls.byNode, id)
		case !n.Alive && l.abort != nil:
			l.abort()
		}
	}
}

// isAlive reports whether a map, which may be nil, shows a node as alive, and with the same
// [sender.Incarnation]. So it is false for a node that has restarted, or was taken for dead in between.
func isAlive(m *clusterkit.Map, s sender) bool {
	if m == nil {
		return false
	}
	n := m.Node(s.Node)
	return n != nil && n.Alive && n.Incarnation == s.Incarnation
}
