package replica

import (
	"errors"
	"maps"
	"sync"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A node that forwards a request may have work to do after the commit, such as publishing a
// message. If it gets no response, it must find out whether the request was executed, although the
// request may still be in flight. So such a request carries a [message.Permit], which its sender
// can revoke.
//
// A primary checks the permit under the lock of the log, just before the append. So once
// [Node.Revoke] has returned, a request with a revoked permit is either in the log already, before
// the next [Replica.LogEnd], or will never be.

var errRevoked = api.Errorf(api.CodeUnavailable, "the request was not executed, because a node has just failed or timed out: retry")

// IsRevoked reports whether err says that a primary on this node has rejected a request because its
// [message.Permit] was revoked. Such a request was not executed.
func IsRevoked(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e == errRevoked
}

// session names one period in which the cluster regards a node as alive. It ends when the node
// restarts, or is declared dead. The node's next session has a higher incarnation.
type session struct {
	node        string
	incarnation uint64
}

// hasEnded reports whether the cluster map shows that the [session] is over: its node was removed
// or declared dead, or has begun a later session.
func (s session) hasEnded(m *clusterkit.Map) bool {
	n := m.Node(s.node)
	if n == nil || n.Incarnation > s.incarnation {
		return true
	}
	return n.Incarnation == s.incarnation && !n.Alive
}

// revocations records which permits other nodes have revoked. A node numbers its revocations, and
// each [message.Permit] has the count so far as its Round. firstRound has, for each sender, the
// lowest Round that is still valid. For example, after a revocation with Round 3, that sender's
// permits with the rounds 0 to 2 are rejected.
//
// It is only in memory. A permit also names the session of the primary that it goes to, so a
// restart of this node makes all earlier permits invalid anyway.
type revocations struct {
	mu         sync.Mutex
	firstRound map[session]uint64
}

// Revoke makes all replicas of this node reject, from now on, the requests whose permits the
// revocation covers. The caller must have checked that this node has a cluster map.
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

// permitLog is the [execute.Log] of a plan in which a request has a [message.Permit]. It appends nothing
// once such a permit is revoked.
type permitLog struct {
	*env
	plan *command.Plan
}

// requirePermits makes each append of the attempt check the permits of its plan.
func (a *Attempt) requirePermits() {
	a.permits = permitLog{env: &a.env, plan: a.Plan}
	a.Log = &a.permits
}

func (l *permitLog) Append(entry []byte) (partition.Position, error) {
	for request := range l.plan.Requests {
		if l.node.isRevoked(request.Permit) {
			return partition.Position{}, errRevoked
		}
	}
	return l.env.Append(entry)
}

func (n *Node) isRevoked(p *message.Permit) bool {
	if p == nil {
		return false
	}
	sender := session{p.Node, p.Session}
	primary := session{n.cluster.Self().ID, p.PrimarySession}

	// The cluster map must be read under the lock. A permit is invalid once its sender's [session]
	// has ended, so [Node.Revoke] drops the revocations of such sessions. If the map were read
	// before the lock, it could be older than the one that Revoke has used. It would then show the
	// session as alive, while its revocations are gone, and a revoked permit would pass.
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

// LogEnd returns the end of the log. It returns false unless the replica is the primary, in the
// epoch that this node's map shows. A primary serves only after it has committed all entries of
// earlier primaries, so the entries between Committed and Last are its own.
func (r *Replica) LogEnd() (LogEnd, bool) {
	epoch := r.node.cluster.Map().Partitions[r.ID()].Epoch
	r.Lock()
	defer r.Unlock()
	last, _, err := r.Last(epoch)
	return LogEnd{Epoch: epoch, Last: last, Committed: r.Committed()}, err == nil
}
