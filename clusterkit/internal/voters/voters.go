// Package voters decides which nodes vote in Raft. The Raft leader makes one change after
// the other.
package voters

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/majority"
)

const (
	// Max bounds the servers that vote in Raft; further ones only follow.
	Max = 5
	// fewVoters is the smallest number of voters that can lose one.
	fewVoters = majority.SafeVoters
	// PromotionLag is how many entries a follower may be behind when it becomes a
	// voter.
	PromotionLag = 64
	// registrationTime is how long an accepted server may take until its node has
	// registered.
	registrationTime = 5 * time.Minute
	// ChangeTimeout limits the wait until Raft accepts a change of its servers.
	ChangeTimeout = 2 * time.Second
)

// Timeouts contains the delays before changes of the voters.
type Timeouts struct {
	// Probation is how long a follower must stay before it becomes a voter. A node that
	// leaves again soon then does not count for the quorum.
	Probation time.Duration
	// Crash is how long a voter may be away before another node votes in its place, unless it is
	// probably restarting: see dead.go.
	Crash time.Duration
	// Loss is how long any node may be away before the leader stops counting on it.
	Loss time.Duration
}

// DefaultTimeouts are those of every node, except in tests.
var DefaultTimeouts = Timeouts{Probation: 5 * time.Second, Crash: 5 * time.Second, Loss: time.Minute}

// Server is a server of Raft's configuration, as the leader sees it.
type Server struct {
	id    raft.ServerID
	voter bool
	// member is true if a node of the map has this Raft ID. zone is the zone of that node.
	member bool
	zone   string
	// self is true for this leader.
	self bool
	// live is true if its node has an open session with this Raft ID.
	live bool
	// unconfirmed is true if it is live, but this leader has not seen it catch up. A new leader inherits
	// the sessions of nodes that are down.
	unconfirmed bool
	// caughtUp is true if it is live and has nearly all entries. proven is true if it
	// has also stayed for the probation, and is not about to stop.
	caughtUp, proven bool
	// lost is true if its node has been away for Timeouts.loss.
	lost bool
	// dead is true if it is a voter that is replaced before it is lost.
	dead bool
	// useless is true if its node now has another Raft ID, or was accepted and never
	// registered.
	useless bool
	// removed is true if its node was removed from the cluster.
	removed bool
	// draining is true if its node is draining, and enough other nodes can take its copies.
	draining bool
	// justDrained is true if this leader has seen its node draining for less than [drainSettleTime].
	justDrained bool
	// mayLead is true if its node is not about to stop.
	mayLead bool
	// address is the one in Raft's configuration, which may be old; see File.
	address raft.ServerAddress
}

type changeKind string

const (
	Removal   changeKind = "removal"
	Promotion changeKind = "promotion"
	Demotion  changeKind = "demotion"
	// Resignation leaves the configuration as it is. This leader is draining, and must transfer
	// the leadership to one of the [Successors].
	Resignation changeKind = "resignation"
)

// Change is one change of Raft's configuration.
type Change struct {
	Kind changeKind
	Id   raft.ServerID
	// address stays as it is.
	address raft.ServerAddress
}

// stalledChangeDelay is how long a change may take before another entry follows it.
const stalledChangeDelay = time.Second

// Apply asks Raft for the change, which must not be a [Resignation], and waits until it is committed.
// It fails if the configuration has changed since prevIndex.
func (c Change) Apply(r *raft.Raft, prevIndex uint64) error {
	// Raft 1.8.0 replicates a promotion before it counts the new voter, and ignores an acknowledgement
	// that arrives in between. If the quorum needs that voter, only a later entry commits the promotion.
	change := c.request(r, prevIndex)
	laterEntry := time.AfterFunc(stalledChangeDelay, func() { r.Barrier(ChangeTimeout) })
	defer laterEntry.Stop()
	return change.Error()
}

func (c Change) request(r *raft.Raft, prevIndex uint64) raft.Future {
	switch c.Kind {
	case Promotion:
		return r.AddVoter(c.Id, c.address, prevIndex, ChangeTimeout)
	case Demotion:
		return r.DemoteVoter(c.Id, prevIndex, ChangeTimeout)
	default:
		return r.RemoveServer(c.Id, prevIndex, ChangeTimeout)
	}
}

// Next returns the next change of Raft's configuration, and whether there
// is one. If it is the removal of this leader, the leader must transfer the leadership.
//
// The goal is to keep the number of voters that may still fail: the live voters minus
// the quorum. Only the removal or the drain of a node may lower it. This holds even if a voter
// that counts as lost is still running. With an odd number of voters, one more voter raises
// both the live voters and the quorum by one. With an even number, one voter less
// lowers the quorum by one. So a lost or dead voter is replaced by a promotion followed by a
// demotion. If no other node can vote, the lost voter keeps its vote, unless the number
// of voters is even.
//
// Within that rule, the votes are spread over the zones. A promotion goes to the zone with
// the fewest voters, and a demotion to the one with the most. A vote moves in the same two
// steps. The leader never has to give up its own: another voter is in an equally full zone.
//
// drain.go has the rules for draining nodes.
func Next(servers []Server) (Change, bool) {
	t := tally(servers)
	limit := limitOf(servers)
	zones := zonesOf(servers, Server.keepsVote)
	emptiest := emptiestFirst(servers, zones)
	fullest := fullestFirst(servers, zones)

	canTake := t.canSpareOne()
	even := t.voters%2 == 0 || t.voters > Max
	surplus := t.voters > limit && even
	room := t.voters <= limit && t.voters-t.leaving < limit && t.live >= quorum(t.voters)
	enough := t.voters < fewVoters && t.voters+t.caughtUp >= fewVoters
	complete := t.voters == limit && t.live == limit
	shrink := mustShrink(servers, t, limit)
	settled := !slices.ContainsFunc(servers, func(s Server) bool { return s.voter && s.draining && s.justDrained })
	drainingVoter := func(s Server) bool { return s.voter && s.draining && !s.self }
	candidate := func(s Server) bool { return !s.voter && !s.draining }
	for _, rule := range []struct {
		kind  changeKind
		among []Server
		when  func(Server) bool
	}{
		{Removal, servers, func(s Server) bool { return s.removed && s.self }},
		{Removal, servers, func(s Server) bool { return (s.useless || s.removed) && !s.voter }},
		{Removal, servers, func(s Server) bool { return s.useless && canTake }},
		{Removal, servers, func(s Server) bool { return s.removed && canTake && even }},
		{Demotion, servers, func(s Server) bool { return s.voter && s.lost && canTake && even }},
		{Demotion, servers, func(s Server) bool { return s.voter && s.dead && canTake && even && t.voters > fewVoters }},
		{Demotion, servers, func(s Server) bool { return drainingVoter(s) && !s.live && canTake && even }},
		{Demotion, fullest, func(s Server) bool { return drainingVoter(s) && t.live >= quorum(t.voters) && even }},
		{Demotion, servers, func(s Server) bool { return s.voter && !s.self && !s.live && surplus }},
		{Demotion, fullest, func(s Server) bool { return s.voter && !s.self && surplus && t.draining == 0 }},
		{Promotion, emptiest, func(s Server) bool { return candidate(s) && room && (s.proven || s.caughtUp && enough) }},
		{Removal, servers, func(s Server) bool { return s.removed && canTake }},
		{Promotion, emptiest, func(s Server) bool { return candidate(s) && s.proven && complete && zones.CanSpread(s.zone) }},
		{Demotion, servers, func(s Server) bool { return drainingVoter(s) && !s.live && canTake && shrink }},
		{Demotion, servers, func(s Server) bool { return s.voter && s.lost && canTake && shrink }},
		{Demotion, fullest, func(s Server) bool { return drainingVoter(s) && t.live == t.voters && shrink && settled }},
		{Resignation, servers, func(s Server) bool { return s.self && s.draining && len(Successors(servers)) > 0 }},
	} {
		if i := slices.IndexFunc(rule.among, rule.when); i >= 0 {
			s := rule.among[i]
			return Change{Kind: rule.kind, Id: s.id, address: s.address}, true
		}
	}
	return Change{}, false
}

// votes counts the servers of a configuration.
type votes struct {
	// live, leaving and draining are subsets of the voters. The live ones are up. The leaving ones
	// are lost, dead, removed or draining.
	voters, live, leaving, draining int
	// caughtUp counts the other servers that could vote immediately.
	caughtUp int
	// unconfirmed is a subset of the live voters.
	unconfirmed int
}

// canSpareOne reports whether a quorum remains without the vote of a server that is not live. That
// server may be running, and be part of this leader's majority.
func (t votes) canSpareOne() bool {
	needed := quorum(t.voters - 1)
	if needed < quorum(t.voters) {
		return t.live >= needed
	}
	// Four voters need three votes, as five do. So three others must be known to run.
	return t.live-t.unconfirmed >= needed
}

func tally(servers []Server) votes {
	var t votes
	for _, s := range servers {
		if !s.voter {
			if s.caughtUp && !s.draining {
				t.caughtUp++
			}
			continue
		}
		t.voters++
		if s.live {
			t.live++
		}
		if s.unconfirmed {
			t.unconfirmed++
		}
		if !s.keepsVote() {
			t.leaving++
		}
		if s.draining {
			t.draining++
		}
	}
	return t
}

// NeedsVote returns an error that matches [ErrRefused] if the node cannot be removed
// now: it is a voter, and fewer than a quorum of the others are up. Or it is one of three voters and
// drains, and another node is about to take its vote. Until then, none of the two others could fail.
func NeedsVote(m *topology.Map, servers []raft.Server, nodeID string) error {
	voters, live, votes := 0, 0, false
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		n := nodeOfServer(m, s.ID)
		switch {
		case n == nil || n.RaftID != string(s.ID):
		case n.ID == nodeID:
			votes = true
		case n.Alive:
			live++
		}
	}
	if needed := quorum(voters - 1); votes && live < needed {
		return fmt.Errorf("%w: %s is a Raft voter, and of the other %d voters only %d are up, but %d are needed: start them first, or wait until another node is a voter", fault.ErrRefused, nodeID, voters-1, live, needed)
	}
	if n := m.Node(nodeID); votes && voters == fewVoters && n.Alive && n.Draining {
		if successor := awaitedVoter(m, servers); successor != "" {
			return fmt.Errorf("%w: %s is one of three Raft voters: wait a few seconds, until %s has taken its vote", fault.ErrRefused, nodeID, successor)
		}
	}
	return nil
}

// awaitedVoter returns a node that is up, does not drain and has no vote yet, or "".
func awaitedVoter(m *topology.Map, servers []raft.Server) string {
	voting := NodeIDs(m, servers)
	for _, n := range m.Nodes {
		if n.Alive && !n.Draining && !slices.Contains(voting, n.ID) {
			return n.ID
		}
	}
	return ""
}

// quorum is the majority of the given number of voters.
func quorum(voters int) int { return majority.Of(voters) }

// Watch is what a leader remembers about Raft's servers during its term.
type Watch struct {
	Self     raft.ServerID
	timeouts Timeouts
	standing map[raft.ServerID]serverStanding
	// hasObserved is set after the first call of Observe.
	hasObserved bool
}

// serverStanding is the last known condition of a server, and since when it has lasted.
type serverStanding struct {
	condition serverCondition
	// incarnation is that of the current session, if the node has one.
	incarnation uint64
	since       time.Duration
	// joinedAt is when the server has entered Raft's configuration, or [beforeTerm].
	joinedAt time.Duration
	// draining is set while its node is draining, and drainingSince is when this leader first saw that.
	draining      bool
	drainingSince time.Duration
}

type serverCondition int

const (
	// unregistered: no node of the map has this Raft ID.
	unregistered serverCondition = iota
	// away: its node has no session.
	away
	// behind: it has not caught up in this session yet.
	behind
	// following: it has caught up in this session.
	following
)

// NewWatch returns the watch of a leader whose term begins.
func NewWatch(self raft.ServerID, timeouts Timeouts) Watch {
	return Watch{Self: self, timeouts: timeouts, standing: make(map[raft.ServerID]serverStanding)}
}

// Observe updates the conditions of all servers. caughtUp reports whether a node with a
// session has nearly all entries.
func (w *Watch) Observe(servers []raft.Server, m *topology.Map, caughtUp func(topology.Node) bool, now time.Duration) []Server {
	out := make([]Server, len(servers))
	for i, s := range servers {
		out[i] = w.look(s, m, caughtUp, now)
	}
	w.hasObserved = true
	w.markDead(out, m, now)
	suspendDrains(out, m.Config.ReplicationFactor)
	maps.DeleteFunc(w.standing, func(id raft.ServerID, _ serverStanding) bool {
		return !slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == id })
	})
	return out
}

func (w *Watch) look(s raft.Server, m *topology.Map, caughtUp func(topology.Node) bool, now time.Duration) Server {
	n := nodeOfServer(m, s.ID)
	registered := n != nil && n.RaftID == string(s.ID)
	caught := n != nil && n.Alive && caughtUp(*n)
	before, known := w.standing[s.ID]

	is := serverStanding{since: now, joinedAt: w.joinedAt(s.ID, registered, now)}
	switch {
	case !registered:
		is.condition = unregistered
	case !n.Alive:
		is.condition = away
	default:
		is.condition, is.incarnation = behind, n.Incarnation
		// A short lag does not restart the probation.
		if caught || before.condition == following && before.incarnation == n.Incarnation {
			is.condition = following
		}
	}
	if known && before.condition == is.condition && before.incarnation == is.incarnation {
		is.since = before.since
	}
	is.draining = registered && n.Draining
	is.drainingSince = now
	if before.draining {
		is.drainingSince = before.drainingSince
	}
	w.standing[s.ID] = is

	lasts := now - is.since
	out := Server{id: s.ID, voter: s.Suffrage == raft.Voter, self: s.ID == w.Self, address: s.Address}
	if registered {
		out.member = true
		out.zone = n.Zone
		out.draining = n.Draining
		out.justDrained = n.Draining && now-is.drainingSince < drainSettleTime
		out.mayLead = !n.Stopping
	}
	out.live = registered && n.Alive
	out.unconfirmed = is.condition == behind
	out.caughtUp = registered && caught
	out.proven = out.caughtUp && !n.Stopping && lasts >= w.timeouts.Probation
	out.removed = WasRemoved(m, s.ID)
	out.lost = !out.self && n != nil && !n.Alive && lasts >= w.timeouts.Loss
	out.useless = !registered && (caught || !out.voter && lasts >= registrationTime)
	return out
}

// NodeIDs returns the IDs of the nodes that vote, sorted. The vote of a lost disk belongs to no node.
func NodeIDs(m *topology.Map, servers []raft.Server) []string {
	ids := []string{}
	for _, s := range servers {
		if n := nodeOfServer(m, s.ID); s.Suffrage == raft.Voter && n != nil && n.RaftID == string(s.ID) {
			ids = append(ids, n.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// Majority returns the input for the questions of package majority. leader is a node ID.
func Majority(m *topology.Map, voting []raft.ServerID, leader string) majority.Cluster {
	c := majority.Cluster{Leader: leader, ReplicationFactor: m.Config.ReplicationFactor}
	for _, id := range voting {
		c.Voters = append(c.Voters, string(id))
	}
	for _, n := range m.Nodes {
		c.Nodes = append(c.Nodes, majority.Node{ID: n.ID, RaftID: n.RaftID, Up: n.Alive && !n.Stopping, Draining: n.Draining})
	}
	return c
}

// WasRemoved reports whether the node of this server was removed from the cluster.
func WasRemoved(m *topology.Map, id raft.ServerID) bool {
	return slices.ContainsFunc(m.Removed, func(gone topology.RemovedNode) bool { return gone.RaftID == string(id) })
}

// nodeOfServer returns the node of the server, or nil. The node may have another Raft
// ID now.
func nodeOfServer(m *topology.Map, id raft.ServerID) *topology.Node {
	return m.Node(raftnode.NodeIDOf(string(id)))
}
