package replica

import (
	"errors"
	"maps"
	"sync"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A primary checks the [message.Permit] of a request under the lock of the log, just before the append. So
// after [Node.Revoke], a request with a revoked permit is before the next [Replica.LogEnd], or in no log.

var errRevoked = api.Errorf(api.CodeUnavailable, "the request was not executed, because a node has just failed or timed out: retry")

// IsRevoked reports whether a primary on this node has refused a request because of its permit.
func IsRevoked(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e == errRevoked
}

// session names a node in one of its incarnations.
type session struct {
	node        string
	incarnation uint64
}

// hasEnded reports whether a map shows the end of the session.
func (s session) hasEnded(m *clusterkit.Map) bool {
	n := m.Node(s.node)
	if n == nil || n.Incarnation > s.incarnation {
		return true
	}
	return n.Incarnation == s.incarnation && !n.Alive
}

// revocations has the first valid round of each session that has revoked permits. It is only in memory,
// because a restart ends the session of this node, and with it all permits for this node.
type revocations struct {
	mu         sync.Mutex
	firstRound map[session]uint64
}

// Revoke makes all replicas of this node refuse some permits from now on. The node must have a map.
func (n *Node) Revoke(r message.Revocation) {
	m := n.cluster.Map()
	revoked := &n.revocations
	revoked.mu.Lock()
	defer revoked.mu.Unlock()
	if revoked.firstRound == nil {
		revoked.firstRound = map[session]uint64{}
	}
	sender := session{r.Node, r.Session}
	revoked.firstRound[sender] = max(revoked.firstRound[sender], r.Round)
	maps.DeleteFunc(revoked.firstRound, func(s session, _ uint64) bool { return s.hasEnded(m) })
}

// checkPermits returns an error if the entry of a plan would commit a request whose permit is revoked.
func (n *Node) checkPermits(plan *command.Plan) error {
	for request := range plan.Requests {
		if n.isRevoked(request.Permit) {
			return errRevoked
		}
	}
	return nil
}

func (n *Node) isRevoked(p *message.Permit) bool {
	if p == nil {
		return false
	}
	sender := session{p.Node, p.Session}
	primary := session{n.cluster.Self().ID, p.PrimarySession}

	// The lock comes before the map, because Revoke forgets the sessions whose end a map shows.
	n.revocations.mu.Lock()
	defer n.revocations.mu.Unlock()
	m := n.cluster.Map()
	return sender.hasEnded(m) || primary.hasEnded(m) || p.Round < n.revocations.firstRound[sender]
}

// LogEnd says how far the log of a primary reaches.
type LogEnd struct {
	Epoch uint64 `json:"epoch"`
	// Last is the LSN of the last entry, and Committed that of the last committed one.
	Last      uint64 `json:"last"`
	Committed uint64 `json:"committed"`
}

// LogEnd returns the end of the log. It returns false unless the replica serves in the epoch that the
// map of this node shows. A primary serves only after it has committed the entries of earlier epochs.
func (r *Replica) LogEnd() (LogEnd, bool) {
	epoch := r.node.cluster.Map().Partitions[r.ID()].Epoch
	r.Lock()
	defer r.Unlock()
	last, _, err := r.Last(epoch)
	return LogEnd{Epoch: epoch, Last: last, Committed: r.Committed()}, err == nil
}
