package pubsub

import (
	"context"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file receives the messages of other nodes, and checks that none is missing. link.go has the
// side that sends them.

const (
	// listenInterval is how often a node with subscribers asks each other node for its messages and a
	// [report].
	listenInterval = 500 * time.Millisecond
	// listenRetry is the pause before a node repeats a failed call that asks for a [report] or sends
	// one.
	listenRetry = 50 * time.Millisecond
	// maxSilence is how long a node keeps its subscribers while another node does not answer it, or
	// while it has no lease. It is longer than the election of a new Raft leader takes, so an election
	// disconnects no subscriber. It is also the time for which a [report] is valid.
	maxSilence = 4 * time.Second
	// linger is how long a node keeps asking the others for their messages after its last subscriber
	// has left. Many programs subscribe briefly for each job. Their next SUBSCRIBE then need not wait
	// until all nodes have answered.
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

// listener is the state with which a node makes sure that the messages of all nodes reach its
// subscribers. While it is active, the node calls [listenEndpoint] on each other living node twice a
// second. [Broker.mu] guards it.
type listener struct {
	// active is set while the node has subscribers, and for the time linger after that.
	active bool
	// needed is when the node last had subscribers, and leased when it last had a lease.
	needed, leased time.Time
	// sources has an entry for each node of the cluster, including this one. mapVersion is the version
	// of the last map that was applied to them.
	sources    map[string]*source
	mapVersion uint64
}

// source is what this node knows about another node whose clients may publish: whether it is alive, its
// [sender.Incarnation], how many of its messages were lost, and its last [report].
type source struct {
	incarnation uint64
	alive       bool
	losses      lossCount
	// stopCalls cancels the goroutine that asks the node for reports. It is nil while none runs.
	stopCalls context.CancelFunc
	// confirmed is set if the node has answered the last call of [listenEndpoint], and so sends its
	// messages here. heard is when the last answered call was sent. Before the first answer, it is
	// when the calls started.
	confirmed bool
	heard     time.Time
	// promised is the time until which the node's last [report] is valid, and announced has the
	// channels from that report. Both are reset to zero when the node dies or restarts, or when this
	// one stops asking it.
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

// atRisk returns the channels whose subscribers may miss messages if the node dies now. These are the
// channels in its last [report], or all channels if that report has expired.
func (s *source) atRisk() prefixes {
	if time.Now().Before(s.promised) {
		return s.announced.Channels
	}
	return anyChannel
}

// followSessions compares a new map with what this node knew of each node. If a node has died,
// restarted or left the cluster, its last messages may be lost, so followSessions calls
// [Broker.sessionEnded]. The caller holds b.mu.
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
		if n.ID == b.core.ID {
			// This node itself has restarted, or was taken for dead. The others send no messages to a
			// dead node, so each must be asked again.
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

// sessionEnded handles the death or restart of a node, whose requests may have been about to publish
// on some channels. It disconnects the subscribers of these channels, and begins a [doubt], because
// those requests may still commit. The caller holds b.mu.
func (b *Broker) sessionEnded(node string, channels prefixes) {
	d := &doubt{node: node, why: reasonNodeDown, channels: channels}
	if channels.areAll() {
		b.disconnectFrom(channels, d.why, node)
		d.node = "" // this merges the doubts about all channels into one, which needs only one fence
	}
	b.beginDoubt(d)
}

func (b *Broker) endAllCalls() {
	for _, s := range b.listener.sources {
		s.endCalls()
	}
}

// checkSources keeps a goroutine asking each living node for its messages while this node has
// subscribers, and stops these after [linger] without any. It disconnects all subscribers if a node
// has not answered for [maxSilence], or if this node has had no lease for that long. The caller holds
// b.mu.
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

// hearsAll returns nil if every living node has agreed to send its messages to this one. From then on,
// a new subscriber either gets each message or is disconnected. Otherwise hearsAll starts to ask the
// nodes, and returns an error. The caller holds b.mu, and has registered a subscriber.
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

// startCalls starts a goroutine that asks a node for its messages and a [report], every
// [listenInterval]. The caller holds b.mu.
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
			_ = sleep.For(ctx, pause)
		}
	})
}

// listenTo asks a node once for its messages and a [report], and records the report in s. It returns
// whether the node has given a valid answer.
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
	if ctx.Err() != nil { // the calls were stopped meanwhile, for example because either node was taken for dead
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

// noteLosses compares a node's count of the messages that it has failed to send here with the last
// known count. If it has risen, noteLosses disconnects all subscribers. It returns false if the count
// is lower, which means that the batch or report with it is outdated. The caller holds b.mu.
func (b *Broker) noteLosses(node string, losses lossCount) (current bool) {
	s := b.listener.source(node)
	if s.losses.Link != losses.Link {
		// The node has restarted, and counts from zero again. What its previous process has lost is
		// handled by followSessions, when the map shows the restart.
		s.losses = lossCount{Link: losses.Link}
	}
	if losses.Count > s.losses.Count {
		s.losses = losses
		b.disconnectFrom(anyChannel, reasonLoss, node)
	}
	return losses == s.losses
}

// receive passes a batch of another node to the subscribers.
func (b *Broker) receive(ctx context.Context, in batch) (batchAnswer, error) {
	if in.hasLarge() {
		b.awaitRoom(ctx)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	m := b.followMap()
	answer := batchAnswer{
		Receivers: make([]int, len(in.messages)),
		// Quiet stops the sender's messages until this node asks for them again, which it does before
		// it accepts a subscriber. But it asks only the nodes that its map shows as alive. Any other
		// sender would stay quiet, and the subscriber would miss its messages.
		Quiet: !b.listener.active && isAlive(m, in.from),
	}
	// Drop a delayed batch that was sent before a loss that this node already knows. That loss has
	// disconnected all subscribers of the time. A newer one would get these messages, and then miss
	// the lost ones that followed them.
	if current := b.noteLosses(in.from.Node, in.losses); !current {
		return answer, nil
	}
	for i, message := range in.messages {
		answer.Receivers[i] = b.deliver(message)
	}
	return answer, nil
}
