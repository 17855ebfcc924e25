package controlsim

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// simRule names a rule that a run breaks on purpose, or "" for none. The
// simulation breaks the rules around the real code, so no build of the package
// contains the broken variants.
type simRule string

const (
	breakWait        simRule = "the leader does not wait W"
	breakBarrier     simRule = "a new leader counts no session from its barrier"
	breakAsked       simRule = "the lease counts from the answer"
	breakRate        simRule = "W ignores the error of clocks"
	breakDeposed     simRule = "a deposed session is renewed"
	breakConfirm     simRule = "a leader renews sessions without asking the voters"
	breakMap         simRule = "the lease counts in any map"
	breakTerm        simRule = "a session is ended by the leader of an earlier term"
	breakGiveUp      simRule = "handed over without giving up first"
	breakInSync      simRule = "elected outside the in-sync set"
	breakIncarnation simRule = "an incarnation is used for two sessions"
	breakKeep        simRule = "copies that miss writes stay in sync"
	breakAssignment  simRule = "the acknowledgement of an earlier assignment counts"
	breakSelf        simRule = "a node that joins says itself whether it is drained"
	breakRollback    simRule = "a restored disk keeps its place in the in-sync sets"
	breakOrder       simRule = "an order for a node counts for the next of its ID"
	breakDeath       simRule = "a companion reports a process that only stands still"
	breakProof       simRule = "the report of a companion counts for every process of its node"
	breakReadWait    simRule = "a departure ends before the read leases have expired"
	breakReadMap     simRule = "a read lease counts in a map that is older than the leader's"
	breakReadTime    simRule = "a read lease lasts as long as the lease"
	breakRevoke      simRule = "a replica that misses a write stays eligible"
	breakSuspect     simRule = "a node does not report its lost database"
	breakDeparture   simRule = "a confirmation ends later departures too"
)

// begun breaks the leader's state at the beginning of its term.
func (r simRule) begun(t *lease.Table) {
	switch r {
	case breakWait:
		t.Wait = t.Lease / 2
	case breakRate:
		t.Wait = t.Lease
	case breakBarrier:
		for s := range t.Granted {
			t.Granted[s] -= t.Wait
		}
	}
}

// begunDepartures breaks the leader's wait for read leases.
func (r simRule) begunDepartures(d *lease.Departures) {
	if r == breakReadWait {
		d.Wait /= 2
	}
}

// coversReads reports whether the node believes that its in-sync copies may answer reads.
func (r simRule) coversReads(n *simNode, l lease.Lease) bool {
	switch r {
	case breakReadMap:
		l.Read.MapVersion = 0
	case breakReadTime:
		l.Read.Until = l.Until
	}
	return l.CoversReadsIn(n.m, n.clock())
}

// sessionOf returns the session that a companion's report ends.
func (r simRule) sessionOf(m *topology.Map, node, process string) (state.Session, bool) {
	if n := m.Node(node); n != nil && r == breakProof {
		process = n.Process
	}
	return state.SessionOf(m, node, process)
}

// asked returns the time from which the node counts its lease.
func (r simRule) asked(asked, answered time.Duration) time.Duration {
	if r == breakAsked {
		return answered
	}
	return asked
}

// renewed breaks the result of a renewal.
func (r simRule) renewed(answers []lease.RenewResponse) []lease.RenewResponse {
	if r == breakDeposed {
		for i := range answers {
			answers[i].Open = true
		}
	}
	return answers
}

// ended returns the state with which a node continues after its session has
// ended.
func (r simRule) ended(t lease.LocalSession, was state.Session) lease.LocalSession {
	if r == breakIncarnation {
		t.Session = was
	}
	return t
}

// holds reports whether the node believes that its lease is valid.
func (r simRule) holds(n *simNode, l lease.Lease) bool {
	if r == breakMap {
		return n.clock() < l.Until
	}
	return l.HoldsIn(n.m, n.clock())
}

// apply applies a command to the map, with the rule broken.
func (r simRule) apply(c state.Command, m *topology.Map, term uint64) (*topology.Map, state.Result) {
	switch c := c.(type) {
	case state.EndSession:
		if r == breakTerm && c.Term != 0 {
			c.Term = term
		}
		c.DropCopies = c.DropCopies && r != breakKeep
		return r.elect(m)(state.Apply(c, m, term))
	case state.Acknowledge:
		if now, ok := m.CurrentMember(&m.Partitions[c.Partition], c.Member.Node); ok && r == breakAssignment {
			c.Member = now
		}
		return state.Apply(c, m, term)
	case state.ConfirmDepartures:
		if r == breakDeparture {
			c.MapVersion = m.Version
		}
		return state.Apply(c, m, term)
	case state.Drain:
		if r == breakOrder {
			c.RaftID = ""
		}
		return state.Apply(c, m, term)
	case state.Register:
		c.DropCopies = c.DropCopies && r != breakKeep
		if old := m.Node(c.Node.ID); old != nil && r == breakRollback {
			c.Known = append(slices.Clone(c.Known), old.Process)
		}
		if r == breakSelf && m.Node(c.Node.ID) == nil {
			next, verdict := state.Apply(c, m, term)
			if next != m {
				next.Node(c.Node.ID).Draining = c.Node.Draining
			}
			return next, verdict
		}
		if r == breakIncarnation {
			if n := m.Node(c.Node.ID); n != nil && !n.Alive && n.Incarnation == c.Node.Incarnation {
				forgot := *m
				forgot.Nodes = slices.Clone(m.Nodes)
				forgot.Node(c.Node.ID).Incarnation--
				return state.Apply(c, &forgot, term)
			}
		}
		return state.Apply(c, m, term)
	}
	return state.Apply(c, m, term)
}

// elect elects members that are not in sync, if there are any.
func (r simRule) elect(prev *topology.Map) func(*topology.Map, state.Result) (*topology.Map, state.Result) {
	return func(next *topology.Map, verdict state.Result) (*topology.Map, state.Result) {
		if r != breakInSync || next == prev {
			return next, verdict
		}
		partitions := slices.Clone(next.Partitions)
		for i := range next.Partitions {
			p := &next.Partitions[i]
			if p.Epoch == prev.Partitions[i].Epoch {
				continue
			}
			for _, c := range p.Members {
				if next.Present(c) && !p.IsInSync(c) {
					changed := &partitions[i]
					changed.Primary, changed.InSync = c.Node, append(slices.Clone(p.InSync), c)
				}
			}
		}
		next.Partitions = partitions
		return next, verdict
	}
}
