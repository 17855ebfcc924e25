// Package lease has both sides of a session: the [Client] of each node renews it, and the
// [Manager] of the Raft leader ends it when the node has stopped renewing. Each renewal
// grants a [Lease], without which a node must not act as a primary.
package lease

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// The leader ends a session only when the node can no longer hold its lease. The node
// counts a lease of length L from before it sends the renewal. The leader counts from
// after a majority has confirmed it as the leader, and waits
//
//	W >= L * (1+rho)/(1-rho) + delta
//
// where rho limits the error of each clock's rate, and delta is a margin. So the lease
// has expired on the node before the leader gives its partitions to another.
const (
	ClockRateErrorPercent = 1
	leaseMargin           = 50 * time.Millisecond
)

// SessionTimeout returns W.
func SessionTimeout(lease time.Duration) time.Duration {
	return lease*(100+ClockRateErrorPercent)/(100-ClockRateErrorPercent) + leaseMargin
}

// Table contains what the leader of one term knows about the sessions, and makes
// all decisions about them. It has no clock and no I/O; all times are readings of the
// leader's clock. It is not safe for concurrent use.
type Table struct {
	term       uint64
	dropCopies bool
	// Lease and wait are L and W.
	Lease, Wait time.Duration
	// Granted is when each open session was last renewed, or first seen.
	Granted map[state.Session]time.Duration
	// Applied holds the last reported Raft index of each session.
	Applied map[state.Session]uint64
	// versions holds the map version that each session reported last.
	versions map[state.Session]uint64
	// renewedAt is when each session was last renewed, or opened, in this term.
	renewedAt map[state.Session]time.Duration
	// returned is when each node first asked to be registered again while its previous
	// session was open.
	returned map[state.Session]time.Duration
	// began is when the term began.
	began time.Duration
	// lastCheck is when the leader last looked for expired sessions.
	lastCheck time.Duration
	// pauses counts the pauses of the leader since the last renewal of each session.
	pauses map[state.Session]int
}

// NewTable starts a term. The map is the one that the leader has after its
// barrier, and the clock is read after that. Earlier leaders may have granted leases
// until then, so all sessions count as renewed now.
func NewTable(term uint64, m *topology.Map, now time.Duration, dropCopies bool) *Table {
	t := &Table{
		term:       term,
		dropCopies: dropCopies,
		Lease:      m.Config.LeaseDuration,
		Wait:       SessionTimeout(m.Config.LeaseDuration),
		Granted:    make(map[state.Session]time.Duration),
		Applied:    make(map[state.Session]uint64),
		versions:   make(map[state.Session]uint64),
		renewedAt:  make(map[state.Session]time.Duration),
		pauses:     make(map[state.Session]int),
		returned:   make(map[state.Session]time.Duration),
		began:      now,
		lastCheck:  now,
	}
	t.follow(m, now)
	clear(t.renewedAt)
	return t
}

// follow adds the sessions that are open in the map, as if renewed now, and removes the
// others.
func (t *Table) follow(m *topology.Map, now time.Duration) {
	for s := range t.Granted {
		if !s.OpenIn(m) {
			delete(t.Granted, s)
			delete(t.Applied, s)
			delete(t.versions, s)
			delete(t.renewedAt, s)
			delete(t.pauses, s)
		}
	}
	for s := range t.returned {
		if n := m.Node(s.Node); n == nil || !n.Alive || n.Incarnation >= s.Incarnation {
			delete(t.returned, s)
		}
	}
	for _, n := range m.Nodes {
		s := state.Session{Node: n.ID, Incarnation: n.Incarnation}
		if _, known := t.Granted[s]; n.Alive && !known {
			t.Granted[s], t.renewedAt[s] = now, now
		}
	}
}

// Renewed returns the answer to each request. err is nil if the leader has confirmed, after the
// requests arrived, that it still leads. The map and then the clock are read after that.
func (t *Table) Renewed(requests []RenewRequest, err error, m *topology.Map, now time.Duration) []RenewResponse {
	t.follow(m, now)
	answers := make([]RenewResponse, len(requests))
	for i, req := range requests {
		answers[i] = RenewResponse{Lease: t.Lease, Again: nextRenewal(now, t.Lease/RenewalsPerLease)}
		switch {
		case err != nil:
			answers[i] = RenewResponse{Code: fault.CodeOf(err), Message: err.Error()}
		case req.Session.OpenIn(m):
			answers[i].Open = true
			answers[i].LeaderVersion = m.Version
			t.Granted[req.Session] = now
			t.Applied[req.Session] = max(t.Applied[req.Session], req.Applied)
			t.versions[req.Session] = max(t.versions[req.Session], req.Version)
			t.renewedAt[req.Session] = now
			delete(t.pauses, req.Session)
		}
	}
	known := t.minMapVersion()
	for i := range answers {
		answers[i].Version = known
	}
	return answers
}

// minMapVersion returns the lowest map version that any open session may still use.
func (t *Table) minMapVersion() uint64 {
	known := uint64(math.MaxUint64)
	for s := range t.Granted {
		known = min(known, t.versions[s])
	}
	return known
}

// maxPauses limits the extensions of a session. If every entry waits for a slow disk, the
// leader is always paused, and the session of a dead node must still end.
const maxPauses = 3

// Ending returns the command that ends the expired sessions, and whether there are any.
// The map is read before the clock. If the leader itself was paused, for example by a
// slow disk write, renewals may have waited for it. All sessions then get that much
// more time, which is always safe, but at most maxPauses times between two renewals.
func (t *Table) Ending(m *topology.Map, now time.Duration) (state.EndSession, bool) {
	if pause := now - t.lastCheck; pause > t.Wait/2 {
		for s := range t.Granted {
			if t.pauses[s]++; t.pauses[s] <= maxPauses {
				t.Granted[s] += pause
			}
		}
	}
	t.lastCheck = now
	t.follow(m, now)
	expired := t.expired(now)
	return state.EndSession{Term: t.term, Sessions: expired, DropCopies: t.dropCopies}, len(expired) > 0
}

// maxUnheard limits how long [Table.SpareUnheard] keeps a session without a renewal.
const maxUnheard = 8 * time.Second

// maxConnecting limits how long a node that runs may take for its first renewal with a new leader. On a slow
// link with TLS, the connections in both directions take longer than a lease.
const maxConnecting = 2 * time.Second

// SpareUnheard extends the wanted sessions that their nodes fail to renew, if they are at least
// half of all. Then this leader is probably the one that cannot be reached, and will step down.
// Ending their sessions would give it every partition. Extending a session is always safe.
//
// At the beginning of a term, it also extends that of a single node that runs and has not renewed yet.
func (t *Table) SpareUnheard(now time.Duration, wanted func(state.Session) bool) {
	var unheard []state.Session
	for s := range t.Granted {
		silence := now - max(t.renewedAt[s], t.began)
		if silence > t.Wait/2 && silence < t.Wait+maxUnheard && wanted(s) {
			unheard = append(unheard, s)
		}
	}
	areMany := 2*len(unheard) >= len(t.Granted)
	for _, s := range unheard {
		_, hasRenewed := t.renewedAt[s]
		if areMany || !hasRenewed && now < t.began+maxConnecting {
			t.Granted[s] = max(t.Granted[s], now-t.Wait/2)
		}
	}
}

// expired returns the sessions that may be ended now, ordered by node.
func (t *Table) expired(now time.Duration) []state.Session {
	var out []state.Session
	for s, g := range t.Granted {
		if now >= g+t.Wait {
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b state.Session) int { return cmp.Compare(a.Node, b.Node) })
	return out
}

// NextCheck returns the time until the leader has to look for expired sessions again.
// It is short enough to detect pauses of the leader.
func (t *Table) NextCheck(now time.Duration) time.Duration {
	next := t.Wait / 8
	for _, g := range t.Granted {
		next = min(next, max(0, g+t.Wait-now))
	}
	return next
}

// KnowsOthers reports whether the node can be registered with DropCopies. This is so if
// its return ends no session, or if every other open session was renewed since the node
// first asked. The map then shows correctly which nodes are up, and the node's copies
// are not dropped in favour of those of a node that is gone too.
func (t *Table) KnowsOthers(m *topology.Map, registering topology.Node, now time.Duration) bool {
	if n := m.Node(registering.ID); n == nil || !n.Alive || n.Incarnation == registering.Incarnation {
		return true
	}
	returned := state.Session{Node: registering.ID, Incarnation: registering.Incarnation}
	asked, known := t.returned[returned]
	if !known {
		asked = now
		t.returned[returned] = now
	}
	return !slices.ContainsFunc(m.Nodes, func(n topology.Node) bool {
		renewedAt, ok := t.renewedAt[state.Session{Node: n.ID, Incarnation: n.Incarnation}]
		return n.ID != registering.ID && n.Alive && (!ok || renewedAt < asked)
	})
}

// nextRenewal returns the time until the next renewal. All nodes renew at the same
// moments, so that one confirmation serves all. The result is between half an interval and one
// and a half.
func nextRenewal(now, interval time.Duration) time.Duration {
	next := interval - now%interval
	if next < interval/2 {
		next += interval
	}
	return next
}

// RenewCall is the control call that renews a session.
var RenewCall = raftnode.NewControlCall[RenewRequest, RenewResponse]("/renew")

// RenewRequest asks the leader to renew a session.
type RenewRequest struct {
	Session state.Session `json:"session"`
	// Applied is the last Raft index that the node has applied.
	Applied uint64 `json:"applied"`
	// Version is that of the node's current map.
	Version uint64 `json:"version"`
}

// RenewResponse grants a lease, or reports that the session has ended.
type RenewResponse struct {
	Code    fault.Code `json:"code,omitempty"`
	Message string     `json:"message,omitempty"`
	// Open is false if the session has ended. It can then never be renewed.
	Open bool `json:"open"`
	// Lease is how long the node holds its lease, counted from before it sent the
	// request.
	Lease time.Duration `json:"lease_ns"`
	// Again is the time until the next renewal, counted from the response.
	Again time.Duration `json:"again_ns"`
	// Version is a map version that every node with a session has reached.
	Version uint64 `json:"version,omitempty"`
	// LeaderVersion is that of the leader's map: see [ReadLease].
	LeaderVersion uint64 `json:"leader_version,omitempty"`
}
