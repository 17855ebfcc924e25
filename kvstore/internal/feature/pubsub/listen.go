package pubsub

import (
	"context"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file is the side of the node that receives. link.go is that of the node that publishes.

const (
	// listenInterval is how often a node with subscribers calls each other node.
	listenInterval = 500 * time.Millisecond
	// listenRetry is the pause after such a call has failed.
	listenRetry = 50 * time.Millisecond
	// maxSilence is how long subscribers stay connected without an answer of a node, or without a lease.
	// It outlasts the failover of the Raft leader.
	maxSilence = 4 * time.Second
	// linger is how long a node goes on listening after its last subscriber. Many programs subscribe
	// briefly for each job, and then need not wait for the other nodes.
	linger = 10 * time.Second
)

// listenEndpoint asks a node to send its messages to the caller, and for a [report].
var listenEndpoint = peer.Endpoint[sender, report]{
	Method:         http.MethodPost,
	Path:           engine.Path + "pubsub/listen",
	Question:       peer.JSON[sender](),
	Answer:         peer.JSON[report](),
	MaxAnswerBytes: maxReportBytes,
	Timeout:        deliverTimeout,
	Lane:           peer.Control,
}

// listener knows from which nodes all messages arrive. The lock of the broker guards it.
type listener struct {
	// active is set while the node has subscribers, and for the time linger after that.
	active bool
	// needed is when the node last had subscribers, and leased when it last had a lease.
	needed, leased time.Time
	// sources are all nodes of the map with mapVersion, also this one.
	sources    map[string]*source
	mapVersion uint64
}

// source is what this node knows about a node that may publish.
type source struct {
	incarnation uint64
	alive       bool
	losses      lossCount
	// stopCalls is set while a goroutine calls the node.
	stopCalls context.CancelFunc
	// confirmed is set if the node has answered the last of these calls. heard is when the last
	// answered one began, or when the calls began.
	confirmed bool
	heard     time.Time
	// promised is how long its last report holds. It is zero if the node has sent none in this session.
	promised  time.Time
	announced announcement
}

func (l *listener) source(node string) *source {
	if l.sources[node] == nil {
		l.sources[node] = new(source)
	}
	return l.sources[node]
}

func (s *source) endCalls() {
	if s.stopCalls != nil {
		s.stopCalls()
	}
	s.stopCalls = nil
	s.confirmed = false
	s.promised = time.Time{}
	s.announced = announcement{}
}

// atRisk returns the channels whose subscribers may miss messages if the node dies now.
func (s *source) atRisk() prefixes {
	if time.Now().Before(s.promised) {
		return s.announced.Channels
	}
	return anyChannel
}

// followSessions handles the sessions that have begun or ended. The caller holds the lock.
func (b *Broker) followSessions(m *clusterkit.Map) {
	for i := range m.Nodes {
		n := &m.Nodes[i]
		s := b.listener.source(n.ID)
		if s.incarnation == n.Incarnation && s.alive == n.Alive {
			continue
		}
		onlyBegun := !s.alive && n.Alive && n.Incarnation == s.incarnation+1
		if !onlyBegun {
			b.sessionEnded(n.ID, s.atRisk())
		}
		s.endCalls()
		s.incarnation = n.Incarnation
		s.alive = n.Alive
		if n.ID == b.core.ID { // the others have confirmed an earlier session
			b.endAllCalls()
		}
	}
	for id, s := range b.listener.sources {
		if m.Node(id) != nil {
			continue
		}
		if s.alive {
			b.sessionEnded(id, s.atRisk())
		}
		s.endCalls()
		delete(b.listener.sources, id)
	}
}

// sessionEnded begins a doubt about the channels on which a session may have had requests under way. The
// caller holds the lock.
func (b *Broker) sessionEnded(node string, channels prefixes) {
	d := &doubt{node: node, why: reasonNodeDown, channels: channels}
	if channels.areAll() {
		b.disconnectFrom(channels, d.why, node)
		d.node = "" // one fence serves all such sessions
	}
	b.beginDoubt(d)
}

func (b *Broker) endAllCalls() {
	for _, s := range b.listener.sources {
		s.endCalls()
	}
}

// checkSources starts and ends the calls to other nodes, and disconnects the subscribers if one is
// silent. The caller holds the lock.
func (b *Broker) checkSources() {
	l := &b.listener
	now := time.Now()
	if len(b.subscribers) > 0 {
		l.needed = now
	}
	l.active = now.Sub(l.needed) < linger
	if !l.active {
		b.endAllCalls()
		return
	}

	if b.core.Cluster.HoldsLease() {
		l.leased = now
	}
	if now.Sub(l.leased) > maxSilence {
		b.disconnectFrom(anyChannel, reasonSilence, b.core.ID)
	}
	for id, s := range l.sources {
		if id == b.core.ID || !s.alive {
			continue
		}
		if s.stopCalls == nil {
			b.startCalls(id, s)
		}
		if now.Sub(s.heard) > maxSilence {
			b.disconnectFrom(anyChannel, reasonSilence, id)
		}
	}
}

// hearsAll returns an error unless all later messages of the cluster reach this node, or its subscribers
// are disconnected. The caller holds the lock, and has a subscriber.
func (b *Broker) hearsAll() error {
	if err := b.Available(); err != nil {
		return err
	}
	if !b.listener.active {
		signal(b.wakeMonitor)
	}
	m := b.followMap()
	b.checkSources()
	b.adjustFences(m)
	for id, s := range b.listener.sources {
		if id != b.core.ID && s.alive && !s.confirmed {
			return api.Errorf(api.CodeUnavailable, "node %s does not answer, so its messages would be lost: retry, or use another node", id)
		}
	}
	return nil
}

// startCalls begins to call a node. The caller holds the lock.
func (b *Broker) startCalls(node string, s *source) {
	ctx, stop := context.WithCancel(b.running)
	s.stopCalls = stop
	s.heard = time.Now()
	if ctx.Err() != nil {
		return
	}
	b.background.Go(func() {
		for ctx.Err() == nil {
			pause := listenInterval
			if answered := b.listenTo(ctx, node, s); !answered {
				pause = listenRetry
			}
			sleep(ctx, pause)
		}
	})
}

// listenTo calls a node once, and reports whether it has answered.
func (b *Broker) listenTo(ctx context.Context, node string, s *source) bool {
	m := b.core.Cluster.Map()
	n := m.Node(node)
	if n == nil {
		return false
	}
	asked := time.Now()
	answer, err := listenEndpoint.Call(ctx, b.core.Engine.Peers(), n.IP, b.self(m))

	b.mu.Lock()
	defer b.mu.Unlock()
	m = b.followMap()
	if ctx.Err() != nil { // the answer is about an earlier session
		return false
	}
	s.confirmed = err == nil && b.noteReport(m, answer)
	if s.confirmed {
		s.heard = asked
		s.promised = asked.Add(maxSilence)
		b.wakeWaiting()
	}
	return s.confirmed
}

// noteLosses disconnects the subscribers if the link from a node has new losses. It returns false for
// a count that a later one has overtaken. The caller holds the lock.
func (b *Broker) noteLosses(node string, losses lossCount) (current bool) {
	s := b.listener.source(node)
	if s.losses.Link != losses.Link { // the map shows the restart of the node
		s.losses = lossCount{Link: losses.Link}
	}
	if losses.Count > s.losses.Count {
		s.losses = losses
		b.disconnectFrom(anyChannel, reasonLoss, node)
	}
	return losses == s.losses
}

// receive passes a batch of another node to the subscribers.
func (b *Broker) receive(_ context.Context, in batch) (batchAnswer, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	m := b.followMap()
	answer := batchAnswer{
		Receivers: make([]int, len(in.messages)),
		// Before its next subscription, this node calls only the nodes that its map shows as alive.
		Quiet: !b.listener.active && isAlive(m, in.from),
	}
	// All subscribers are younger than a batch from before a known loss, and must not see the gap after it.
	if current := b.noteLosses(in.from.Node, in.losses); !current {
		return answer, nil
	}
	for i, message := range in.messages {
		answer.Receivers[i] = b.deliver(message)
	}
	return answer, nil
}

// sleep waits for some time, or until the context ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
