package pubsub

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/peer"
)

// This file is the side of the node that publishes. listen.go is that of the node that receives.

const (
	// deliverTimeout is how long a link waits for a silent node. Its messages then count as lost.
	deliverTimeout = 2 * time.Second
	// A batch ends with the message that reaches one of these limits.
	maxBatchMessages = 4096
	maxBatchBytes    = 1 << 20
	// maxLinkBytes limits the messages that wait for one node. The links share their memory.
	maxLinkBytes = 64 << 20
)

var deliverEndpoint = peer.Endpoint[batch, batchAnswer]{
	Method:           http.MethodPost,
	Path:             engine.Path + "pubsub/deliver",
	Question:         peer.Encoding[batch]{Encode: encodeBatch, Decode: decodeBatch},
	Answer:           peer.JSON[batchAnswer](),
	MaxQuestionBytes: 4 * maxBatchBytes,
	MaxAnswerBytes:   16 * maxBatchMessages,
	Timeout:          deliverTimeout,
	Lane:             peer.Long, // each link makes one call at a time
}

// links are the links of this node to all others.
type links struct {
	broker *Broker

	// mu guards the following fields, and those of all links.
	mu        sync.Mutex
	byNode    map[string]*link
	announced announced
}

// link carries the messages of this node to one other node. It has one batch in flight, and collects
// the next one meanwhile.
//
// Invariant: each message is delivered in order, or the other node has no subscribers, or losses rises
// before a later message is sent.
type link struct {
	node string
	wake chan struct{}
	// stop ends the goroutine of the link. abort, if set, ends its current call.
	stop, abort context.CancelFunc

	queue       []*Publication
	queuedBytes int
	losses      lossCount
	promise     promise
	// state is valid only in the session stateIn of this node. The other node does not call a node
	// that it takes for dead, so each session begins with all links open.
	state   linkState
	stateIn uint64
	// listens counts the calls of [listenEndpoint].
	listens uint64
}

// linkState says what happens to new messages. A call of [listenEndpoint] opens the link.
type linkState int

const (
	// open sends them.
	open linkState = iota
	// quiet skips them, because the other node has no subscribers.
	quiet
	// broken counts them as lost, so that publishers wait only once for a silent node.
	broken
)

// to returns the link to a node, and starts it if necessary. The caller holds the lock.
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

// self returns this node in its session, according to a map.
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
	// A request may commit after the lease has ended. The other nodes may then have stopped to call.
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

// run sends the messages of a link until the context ends.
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
	// After a call of listenEndpoint or in a new session, the answer may be outdated.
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
	ls.broker.metrics.batches.Inc()
	answer, err := deliverEndpoint.Call(ctx, ls.broker.core.Engine.Peers(), to.IP, b)
	if err == nil && len(answer.Receivers) != len(b.messages) {
		return batchAnswer{}, peer.ErrMalformed
	}
	return answer, err
}

// fail breaks a link, and drops the messages that wait. The caller holds the lock.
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

// lose records that the other node does not get a message. The caller holds the lock.
func (l *link) lose(p *Publication) {
	p.lost.Store(true)
	l.losses.Count++
	l.promise.change()
}

// follow ends the calls to dead nodes, so that no publisher waits for them. It forgets removed nodes.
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

// isAlive reports whether a map, which may be nil, shows a session as open.
func isAlive(m *clusterkit.Map, s sender) bool {
	if m == nil {
		return false
	}
	n := m.Node(s.Node)
	return n != nil && n.Alive && n.Incarnation == s.Incarnation
}
