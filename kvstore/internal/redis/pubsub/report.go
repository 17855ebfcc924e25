package pubsub

import (
	"context"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// Closing a subscriber's connection is costly for some programs: a Celery worker then drops all its
// connections, with the job that is on its way. So the death of a node should disconnect only the
// subscribers that may have missed one of its messages. A dead node cannot say which those are, so
// each node says it in advance, in its [report].

// report is what a node tells each node with subscribers about its messages: how many it has failed to
// send there, and on which channels its running requests may still publish. For example, "no losses,
// and the prefix results:" means that the sender's death can only cost messages on channels that begin
// with "results:".
//
// The receiver relies on a report for the time [maxSilence]. So if the report changes in that time, the
// sender waits until the receiver has the new one (see [links.inform]). It waits before it replies to a
// PUBLISH whose message was lost, and before it starts a request that may publish on a channel which
// the old report lacks.
type report struct {
	Node    string    `json:"node"`
	Process string    `json:"process"`
	Losses  lossCount `json:"losses"`
	// Announced has the channels on which the sender's transactions and scripts may publish after
	// their commits.
	Announced announcement `json:"announced"`
}

const (
	// reportTimeout limits one attempt to send a [report]. It is short, because a publisher waits for
	// it, and checks only between attempts whether the other node has died.
	reportTimeout = 500 * time.Millisecond
	// maxReportBytes limits the size of a [report] in JSON. It is enough for [maxPrefixes] prefixes.
	maxReportBytes = 16 << 10
)

// reportEndpoint sends a changed [report] to a node at once, without waiting until that node asks for
// the next one.
var reportEndpoint = peer.Endpoint[report, peer.None]{
	Method:           http.MethodPost,
	Path:             engine.Path + "pubsub/report",
	Question:         peer.JSON[report](),
	MaxQuestionBytes: maxReportBytes,
	Timeout:          reportTimeout,
	Lane:             peer.Control,
}

// promise records until when another node relies on the last [report] that it has got from this one,
// and whether that report is still true. For example, a node asks at 12:00:00, and so relies on the
// answer until 12:00:04. If a message for it is lost at 12:00:01, the publisher waits until that node
// has a new report or is dead, or until 12:00:04.
type promise struct {
	// to is the other node, with the [sender.Incarnation] that it had when it last asked for a
	// [report]. until is the time at which it stops relying on that report.
	to    sender
	until time.Time
	// changes counts how often the content of the [report] has changed. outdated is the time until which
	// the other node may rely on a report from before the last change. It is zero once
	// [links.sendReport] has delivered a current one.
	changes  uint64
	outdated time.Time
}

// change records that the [report] has changed, so that the one which the other node has is no longer
// true.
func (p *promise) change() {
	p.changes++
	p.outdated = p.until
}

// isOutdated reports whether the other node may still rely on a [report] that is no longer true. It
// does not if it has restarted or was taken for dead since it asked, because it then disconnects its
// subscribers anyway.
func (p *promise) isOutdated(m *clusterkit.Map) bool {
	return !p.outdated.IsZero() && time.Now().Before(p.outdated) && isAlive(m, p.to)
}

// reportFor returns the current [report] for the node at the other end of a [link]. The caller holds
// ls.mu.
func (ls *links) reportFor(l *link) report {
	current := ls.announced.current(time.Now())
	self := ls.broker.core.Cluster.Self()
	return report{Node: self.ID, Process: self.Process, Losses: l.losses, Announced: current}
}

// inform sends a new [report] to each node whose last one is no longer true. It returns when each of
// them has the new one, is dead, or has stopped relying on the old one. That takes at most
// [maxSilence].
//
// The caller must check afterwards that this node holds a lease, which proves that it still counts as
// alive. Otherwise the other nodes may have taken it for dead before the new report arrived. They would
// then have used the old report to choose the subscribers to disconnect.
func (ls *links) inform(caller *route.Caller) error {
	outdated := ls.outdatedNodes()
	if len(outdated) == 0 {
		return nil
	}
	caller.Task.Leave()
	defer caller.Task.Return()
	peer.AskAll(caller.Context, outdated, func(ctx context.Context, n *clusterkit.Node) (peer.None, error) {
		for ctx.Err() == nil && !ls.sendReport(ctx, n) {
			_ = sleep.For(ctx, listenRetry)
		}
		return peer.None{}, nil
	})
	return caller.Context.Err()
}

// outdatedNodes returns the nodes that may rely on an outdated [report].
func (ls *links) outdatedNodes() (outdated []clusterkit.Node) {
	m := ls.broker.core.Cluster.Map()
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for id, l := range ls.byNode {
		if l.promise.isOutdated(m) {
			outdated = append(outdated, *m.Node(id))
		}
	}
	return outdated
}

// sendReport makes one attempt to send the current [report] to a node. It returns true if the node has
// got it, or no longer relies on an outdated one.
func (ls *links) sendReport(ctx context.Context, to *clusterkit.Node) (done bool) {
	ls.mu.Lock()
	l := ls.byNode[to.ID]
	if l == nil || !l.promise.isOutdated(ls.broker.core.Cluster.Map()) {
		ls.mu.Unlock()
		return true
	}
	current := ls.reportFor(l)
	changes := l.promise.changes
	ls.mu.Unlock()

	if _, err := reportEndpoint.Call(ctx, ls.broker.core.Engine.Peers(), to.IP, current); err != nil {
		return false
	}

	ls.mu.Lock()
	defer ls.mu.Unlock()
	if l.promise.changes == changes {
		l.promise.outdated = time.Time{}
	}
	return true
}

var errUnknownSession = peer.Refuse(http.StatusServiceUnavailable, "the map of this node does not show the caller's session")

// serveListen answers a node that has subscribers. It makes this node send its messages there from now
// on, and returns a [report].
func (ls *links) serveListen(_ context.Context, caller sender) (report, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if !isAlive(ls.broker.core.Cluster.Map(), caller) {
		return report{}, errUnknownSession
	}
	l := ls.to(caller.Node)
	l.state = open
	l.listens++
	l.promise.to = caller
	l.promise.until = time.Now().Add(maxSilence)
	return ls.reportFor(l), nil
}

// serveReport handles a [report] that another node has sent without being asked, because its last one
// is no longer true.
func (b *Broker) serveReport(_ context.Context, r report) (peer.None, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.noteReport(b.followMap(), r)
	return peer.None{}, nil
}

// noteReport handles another node's [report]. If that shows new lost messages, it disconnects all
// subscribers. If it shows a new unknown outcome, it begins a [doubt] about the announced channels. It
// keeps these channels in case the node dies. It returns false if the map, which may be nil, does not
// show the process that has made the report, for example after a restart. The caller holds b.mu.
func (b *Broker) noteReport(m *clusterkit.Map, r report) (current bool) {
	b.noteLosses(r.Node, r.Losses)
	if m == nil || m.Node(r.Node) == nil || m.Node(r.Node).Process != r.Process {
		return false
	}
	s := b.listener.source(r.Node)
	if r.Announced.Number <= s.announced.Number {
		return true
	}
	if r.Announced.LostAt > s.announced.Number {
		b.beginDoubt(&doubt{node: r.Node, why: reasonLoss, channels: r.Announced.Channels, revoked: r.Announced.Revoked})
	}
	s.announced = r.Announced
	return true
}
