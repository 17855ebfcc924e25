package pubsub

import (
	"context"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
)

// Programs pay for a closed subscription: a Celery worker drops all its connections, with the job that
// is on its way. So the death of a node should close only the subscribers that it can have failed. A
// dead node cannot say which those are, so it says that in advance, in its reports.

// report says what the subscribers of a node may miss if another node dies. A report is a promise for
// the time maxSilence: until the receiver has a newer one, the sender confirms no PUBLISH that the receiver
// lacks, and starts no request that may publish on other channels than the announced ones.
type report struct {
	Node    string    `json:"node"`
	Process string    `json:"process"`
	Losses  lossCount `json:"losses"`
	// Announced are the channels of transactions and scripts.
	Announced announcement `json:"announced"`
}

const (
	// reportTimeout is short, so that a publisher soon notices the death of the node that it calls.
	reportTimeout = 500 * time.Millisecond
	// maxReportBytes is more than a report with [maxPrefixes] takes.
	maxReportBytes = 16 << 10
)

// reportEndpoint passes a report to a node that relies on an earlier one.
var reportEndpoint = peer.Endpoint[report, peer.None]{
	Method:           http.MethodPost,
	Path:             engine.Path + "pubsub/report",
	Question:         peer.JSON[report](),
	MaxQuestionBytes: maxReportBytes,
	Timeout:          reportTimeout,
	Lane:             peer.Control,
}

// promise is what a link remembers of its reports.
type promise struct {
	// to is the session that has last asked for a report, and until is how long it relies on that.
	to    sender
	until time.Time
	// changes counts the changes of the report. Until the time outdated, the other node may rely
	// on a report that lacks one.
	changes  uint64
	outdated time.Time
}

// change records that the report has changed.
func (p *promise) change() {
	p.changes++
	p.outdated = p.until
}

// isOutdated reports whether the other node may rely on a report that is no longer true. A node closes its
// subscribers when its own session ends.
func (p *promise) isOutdated(m *clusterkit.Map) bool {
	return !p.outdated.IsZero() && time.Now().Before(p.outdated) && isAlive(m, p.to)
}

// reportFor returns the current report for a link. The caller holds the lock.
func (ls *links) reportFor(l *link) report {
	cluster := ls.broker.core.Cluster
	current := ls.announced.current(time.Now())
	if n := cluster.Map().Node(l.node); n != nil && isOld(n) {
		current = ls.announced.forOldNode(current)
	}
	self := cluster.Self()
	return report{Node: self.ID, Process: self.Process, Losses: l.losses, Announced: current}
}

// inform returns when no node relies on a report that lacks an earlier change. That takes at most maxSilence.
//
// Another node may have believed an outdated report at the end of this node's session. So the caller
// must check afterwards that it holds a lease.
func (ls *links) inform(caller *route.Caller) error {
	outdated := ls.outdatedNodes()
	if len(outdated) == 0 {
		return nil
	}
	caller.Task.Leave()
	defer caller.Task.Return()
	peer.AskAll(caller.Context, outdated, func(ctx context.Context, n *clusterkit.Node) (peer.None, error) {
		for ctx.Err() == nil && !ls.sendReport(ctx, n) {
			sleep(ctx, listenRetry)
		}
		return peer.None{}, nil
	})
	return caller.Context.Err()
}

// outdatedNodes returns the nodes that may rely on an outdated report.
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

// sendReport makes one attempt. It returns true if the node has the report, or does not need it.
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

// serveListen opens the link to a node that has subscribers, and returns a report.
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

// serveReport takes the report of another node.
func (b *Broker) serveReport(_ context.Context, r report) (peer.None, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.noteReport(b.followMap(), r)
	return peer.None{}, nil
}

// noteReport disconnects the subscribers that a report concerns, and keeps its announcement. It returns false
// if the map, which may be nil, shows another process. The caller holds the lock.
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
