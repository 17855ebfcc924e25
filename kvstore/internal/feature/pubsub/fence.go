package pubsub

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// A fence pauses between its calls, at first briefly.
	minFencePause = 2 * time.Millisecond
	maxFencePause = 100 * time.Millisecond
	// maxFenceBytes is more than a question or an answer about all partitions takes.
	maxFenceBytes = 4 << 20
)

// fence proves, partition by partition, that abandoned requests have committed or never will. It takes two steps:
//
//  1. Each living node confirms that it refuses their permits. From then on, none of them enters a log.
//  2. Each primary says where its log ends. The partition has passed when it has committed that entry, or
//     when the primary of a later epoch serves.
//
// A transaction across partitions commits with one entry in its home, so it needs nothing more.
type fence struct {
	core     *core.Core
	question fenceQuestion
	// pending has the partitions that have not passed. Each has the first end of its log that the fence has
	// learned in step 2, or the zero value.
	pending map[int]replica.LogEnd
}

// fenceQuestion asks a node to refuse some permits, and for the ends of some logs.
type fenceQuestion struct {
	// MapVersion is the oldest map with which the node may answer. That map shows the ended sessions.
	MapVersion uint64             `json:"map_version"`
	Revoked    message.Revocation `json:"revoked,omitzero"`
	// Partitions is empty in step 1.
	Partitions []int `json:"partitions,omitempty"`
}

// logEnds has the ends of the logs for the partitions that a node serves.
type logEnds = map[int]replica.LogEnd

var fenceEndpoint = peer.Endpoint[fenceQuestion, logEnds]{
	Method:           http.MethodPost,
	Path:             engine.Path + "pubsub/fence",
	Question:         peer.JSON[fenceQuestion](),
	Answer:           peer.JSON[logEnds](),
	MaxQuestionBytes: maxFenceBytes,
	MaxAnswerBytes:   maxFenceBytes,
	Timeout:          deliverTimeout,
	Lane:             peer.Control,
	ReadOnly:         true,
}

// newFence returns a fence for the sessions that have ended in a map, and for a revocation, which may be zero.
func newFence(c *core.Core, m *clusterkit.Map, revoked message.Revocation) *fence {
	f := &fence{core: c, pending: map[int]replica.LogEnd{}}
	f.question = fenceQuestion{MapVersion: max(m.Version, revoked.MapVersion), Revoked: revoked}
	for partition := range m.Partitions {
		f.pending[partition] = replica.LogEnd{}
	}
	return f
}

// run returns when all partitions have passed, or the context has ended. It calls passed whenever more
// partitions have passed, the last time with true.
func (f *fence) run(ctx context.Context, passed func(complete bool)) {
	repeat(ctx, func() bool { return f.revoke(ctx) })
	repeat(ctx, func() bool {
		before := len(f.pending)
		f.readLogEnds(ctx)
		complete := len(f.pending) == 0
		if len(f.pending) < before {
			passed(complete)
		}
		return complete
	})
}

// repeat calls try until that returns true, or the context ends.
func repeat(ctx context.Context, try func() bool) {
	pause := minFencePause
	for ctx.Err() == nil && !try() {
		sleep(ctx, pause)
		pause = min(2*pause, maxFencePause)
	}
}

// revoke makes one attempt at step 1, and reports whether all living nodes have confirmed.
func (f *fence) revoke(ctx context.Context) bool {
	m := f.core.Cluster.Map()
	if m.Version < f.question.MapVersion {
		return false
	}
	f.question.MapVersion = m.Version // so each node also sees the end of the sessions that are not asked
	results := peer.AskAll(ctx, m.Nodes, func(ctx context.Context, n *clusterkit.Node) (logEnds, error) {
		if !n.Alive || isOld(n) {
			return nil, nil
		}
		return f.ask(ctx, n, nil)
	})
	return !slices.ContainsFunc(results, func(r peer.Result[logEnds]) bool { return r.Err != nil })
}

// readLogEnds asks the primaries once, and removes the partitions that have passed.
func (f *fence) readLogEnds(ctx context.Context) {
	partitions := slices.Sorted(maps.Keys(f.pending))
	shares, _ := peer.ByPrimary(f.core.Cluster.Map(), partitions, func(partition int) int { return partition })
	results := peer.AskPrimaries(ctx, shares, func(ctx context.Context, share peer.Share[int]) (logEnds, error) {
		switch {
		case !share.Primary.Alive:
			return nil, peer.ErrDown
		case isOld(share.Primary):
			return askOldPrimary(ctx, f.core, share)
		default:
			return f.ask(ctx, share.Primary, share.Items)
		}
	})
	for _, r := range results {
		for partition, end := range r.Answer {
			f.noteLogEnd(partition, end)
		}
	}
}

// noteLogEnd removes a partition if it has passed. A log under load always has uncommitted entries, so
// the fence waits only for the first end that it has learned.
func (f *fence) noteLogEnd(partition int, end replica.LogEnd) {
	first, pending := f.pending[partition]
	if !pending {
		return
	}
	if first.Epoch == 0 {
		first = end
		f.pending[partition] = first
	}
	if end.Epoch > first.Epoch || end.Epoch == first.Epoch && end.Committed >= first.Last {
		delete(f.pending, partition)
	}
}

// ask calls a node, which may be this one.
func (f *fence) ask(ctx context.Context, n *clusterkit.Node, partitions []int) (logEnds, error) {
	q := f.question
	q.Partitions = partitions
	if n.ID == f.core.ID {
		return answerFence(f.core, q)
	}
	ctx, cancel := whileAlive(ctx, f.core, n)
	defer cancel()
	return fenceEndpoint.Call(ctx, f.core.Engine.Peers(), n.IP, q)
}

// whileAlive returns a context that ends with the session of a node. A call to a node that has lost its
// power would otherwise delay the fence for its whole timeout.
func whileAlive(ctx context.Context, c *core.Core, n *clusterkit.Node) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil && isAlive(c.Cluster.Map(), sender{Node: n.ID, Incarnation: n.Incarnation}) {
			sleep(ctx, listenRetry)
		}
		cancel()
	}()
	return ctx, func() {
		cancel()
		<-ended
	}
}

var errOldMap = peer.Refuse(http.StatusServiceUnavailable, "the map of this node is older than the caller's")

func (b *Broker) serveFence(_ context.Context, q fenceQuestion) (logEnds, error) {
	return answerFence(b.core, q)
}

// answerFence is the part of both steps that runs on the node that is asked.
func answerFence(c *core.Core, q fenceQuestion) (logEnds, error) {
	m := c.Cluster.Map()
	if m == nil || m.Version < q.MapVersion {
		return nil, errOldMap
	}
	c.Replicas.Revoke(q.Revoked)
	if len(q.Partitions) == 0 && m.Protocol < protocol.Permits {
		c.Replicas.Revoke(c.Router.NewRound()) // the requests of old nodes have the permits of this one
	}

	ends := logEnds{}
	for _, partition := range q.Partitions {
		if partition < 0 || partition >= len(m.Partitions) {
			return nil, peer.Refuse(http.StatusBadRequest, "the question names a partition that does not exist")
		}
		r := c.Replicas.Replica(partition)
		if r == nil {
			continue
		}
		if end, serves := r.LogEnd(); serves {
			ends[partition] = end
		}
	}
	return ends, nil
}
