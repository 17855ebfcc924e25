package pubsub

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// A [fence] repeats its calls until they succeed. The pause between them begins at minFencePause,
	// and doubles up to maxFencePause.
	minFencePause = 2 * time.Millisecond
	maxFencePause = 100 * time.Millisecond
	// maxFenceBytes limits the size of a [fenceQuestion] and of its answer. It is enough for all
	// partitions.
	maxFenceBytes = 4 << 20
)

// fence proves that each abandoned request has either committed already or never will. A request is
// abandoned if its node has died, or has reported an unknown outcome (see [doubt]). The proof takes
// two steps:
//
//  1. Each living node confirms that it refuses the [message.Permit] of such a request. From then on,
//     none of them can enter a log.
//  2. Each primary says where its log ends. The fence has finished with a partition, which has then
//     "passed", when that entry is committed or when the primary of a later epoch serves.
//
// For example, a log ends at entry 120 after step 1, and is committed up to 117. An abandoned request
// can only be at or before 120. Once 120 is committed, every read sees what it has written.
//
// A transaction across partitions commits with a single log entry, in the partition that coordinates
// it. So the same proof covers it.
type fence struct {
	core     *core.Core
	question fenceQuestion
	// pending has the partitions in which an abandoned request (see [fence]) may still commit. The
	// value says where the log ended when its primary first answered, and is zero before that. A
	// partition is removed when its log is committed up to there.
	pending map[int]replica.LogEnd
}

// fenceQuestion is the call of a [fence] to a node. It tells the node to refuse the requests that
// Revoked covers, and asks where the logs of some partitions end.
type fenceQuestion struct {
	// MapVersion is the version of the cluster map that the node must have, at least, to answer. That
	// map shows which nodes have died, so a node that has it refuses their requests.
	MapVersion uint64             `json:"map_version"`
	Revoked    message.Revocation `json:"revoked,omitzero"`
	// Partitions are those whose log ends the caller wants. It is empty in the first step of the
	// fence, which only revokes.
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

// newFence returns a [fence] against two kinds of requests. The first are those of the nodes that m
// shows as dead or restarted. The second are those that a living node has cancelled with revoked, after
// an unknown outcome. revoked is zero if there are none.
func newFence(c *core.Core, m *clusterkit.Map, revoked message.Revocation) *fence {
	f := &fence{core: c, pending: map[int]replica.LogEnd{}}
	f.question = fenceQuestion{MapVersion: max(m.Version, revoked.MapVersion), Revoked: revoked}
	for partition := range m.Partitions {
		f.pending[partition] = replica.LogEnd{}
	}
	return f
}

// run takes both steps of the [fence], and so proves for each partition that no abandoned request can
// commit there any more. It returns when it has finished with all partitions, or when the context ends.
// It calls passed whenever it has finished with further ones, with true if none is left.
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
	backoff := sleep.Backoff{Min: minFencePause, Max: maxFencePause}
	for pause := backoff.Min; ctx.Err() == nil && !try(); pause = backoff.Next(pause) {
		_ = sleep.For(ctx, pause)
	}
}

// revoke makes one attempt at the first step of a [fence]: it tells all living nodes to refuse the
// requests whose node has died or given up. It reports whether all have confirmed.
func (f *fence) revoke(ctx context.Context) bool {
	m := f.core.Cluster.Map()
	if m.Version < f.question.MapVersion {
		return false
	}
	// The nodes that m shows as dead are not asked. Each node that is asked must have this map too, so
	// that it knows of their death.
	f.question.MapVersion = m.Version
	results := peer.AskAll(ctx, m.Nodes, func(ctx context.Context, n *clusterkit.Node) (logEnds, error) {
		if !n.Alive {
			return nil, nil
		}
		return f.ask(ctx, n, nil)
	})
	return !slices.ContainsFunc(results, func(r peer.Result[logEnds]) bool { return r.Err != nil })
}

// readLogEnds makes one attempt at the second step of a [fence]. It asks the primaries of the pending
// partitions how far their logs are written and committed, and passes each answer to
// [fence.noteLogEnd].
func (f *fence) readLogEnds(ctx context.Context) {
	partitions := slices.Sorted(maps.Keys(f.pending))
	shares, _ := peer.ByPrimary(f.core.Cluster.Map(), partitions, func(partition int) int { return partition })
	results := peer.AskPrimaries(ctx, shares, func(ctx context.Context, share peer.Share[int]) (logEnds, error) {
		if !share.Primary.Alive {
			return nil, peer.ErrDown
		}
		return f.ask(ctx, share.Primary, share.Items)
	})
	for _, r := range results {
		for partition, end := range r.Answer {
			f.noteLogEnd(partition, end)
		}
	}
}

// noteLogEnd handles a primary's answer about its log, for which a [fence] asks again and again. It
// removes the partition from f.pending once the log is committed up to where it ended at the first
// answer. It does not wait for the current end, because a log under load always has entries that are
// not committed yet. An answer from a later epoch removes the partition too, because a new primary
// answers only when it has committed all entries that it has inherited.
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

// ask sends the fence's question to a node, which may be this one, and returns the log ends of those
// of the partitions that it leads.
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

// whileAlive returns a context that is cancelled when the map shows a node as dead or restarted. A
// call to a node that has lost its power would otherwise block for its whole timeout. The caller must
// call the returned function.
func whileAlive(ctx context.Context, c *core.Core, n *clusterkit.Node) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil && isAlive(c.Cluster.Map(), sender{Node: n.ID, Incarnation: n.Incarnation}) {
			_ = sleep.For(ctx, listenRetry)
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

// answerFence runs on a node that a [fence] calls. It makes this node refuse the revoked requests from
// now on, and returns the log ends of those requested partitions that it leads. It fails if this
// node's map is too old to show which nodes have died.
func answerFence(c *core.Core, q fenceQuestion) (logEnds, error) {
	m := c.Cluster.Map()
	if m == nil || m.Version < q.MapVersion {
		return nil, errOldMap
	}
	c.Replicas.Revoke(q.Revoked)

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
