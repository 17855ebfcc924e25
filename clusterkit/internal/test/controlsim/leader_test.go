package controlsim

import (
	"errors"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// simControl is the control plane on the leader: the work of controller and
// Manager, as a sequence of steps. It may continue for a while after the
// leadership has ended, like an interrupted goroutine.
type simControl struct {
	n    *simNode
	term *simTerm
	// ended is true when the node knows that it is no longer the leader.
	ended bool
	// next is the term that starts when this one has completely ended.
	next *simTerm

	// table is nil until the leader has applied all earlier entries.
	table *lease.Table
	// number is the term of the table.
	number  uint64
	waiting []simRenewal
	idle    int // number of waits without work; 0 while working

	waits     int
	absences  state.Absences
	shortages state.Shortages
	servers   voters.Watch
	planned   state.PlanBasis
	reviewing bool
	again     bool

	departures *lease.Departures
	expiring   bool
}

type simRenewal struct {
	req   lease.RenewRequest
	reply func(lease.RenewResponse)
}

// notified starts the control plane of a new term. It waits until the work of
// an earlier term has ended.
func (n *simNode) notified(t *simTerm) {
	if t.over {
		return
	}
	if n.control != nil {
		n.control.ended = true
		n.control.next = t
		return
	}
	n.control = &simControl{n: n, term: t}
	n.control.lead()
}

// Manager returns the control plane that renews sessions, or nil if
// there is none.
func (n *simNode) sessionManager() *simControl {
	if n.control == nil || n.control.table == nil {
		return nil
	}
	return n.control
}

// lead waits for a barrier and starts with a new table.
func (c *simControl) lead() {
	n := c.n
	if c.ended || c.term.over {
		c.end()
		return
	}
	number := c.term.number
	n.w.raft.propose(n, nil, nil, func(_ state.Result, err error) {
		m := n.m
		n.step(func() {
			if err != nil || n.ruling == nil || n.ruling.number != number {
				n.sleep(wait.MaxRetry, c.lead)
				return
			}
			now := n.clock()
			n.step(func() {
				n.w.say("%s keeps the sessions of term %d", n.name, number)
				c.number = number
				c.table = lease.NewTable(number, m, now, !n.w.opt.managed)
				n.w.opt.broken.begun(c.table)
				c.absences, c.planned = state.Absences{}, state.PlanBasis{}
				c.shortages = state.Shortages{}
				c.servers = voters.NewWatch(raft.ServerID(n.raftID), voters.DefaultTimeouts)
				c.departures = lease.NewDepartures(m.Config)
				n.w.opt.broken.begunDepartures(c.departures)
				c.wait()
				c.review()
				c.expireDepartures()
				c.tick(c.table)
			})
		})
	})
}

// end ends this control plane and starts that of the node's next term, if there
// is one.
func (c *simControl) end() {
	c.table = nil
	c.n.control = nil
	if c.next != nil && !c.next.over {
		c.n.notified(c.next)
	}
}

// restart restarts the leader's work after an unknown outcome.
func (c *simControl) restart() {
	for _, r := range c.waiting {
		r.reply(lease.RenewResponse{Code: fault.CodeNoLeader})
	}
	c.table, c.waiting, c.idle = nil, nil, 0
	c.n.sleep(wait.MinRetry, c.lead)
}

// renew adds a renewal to the next confirmation.
func (c *simControl) renew(req lease.RenewRequest, reply func(lease.RenewResponse)) {
	c.waiting = append(c.waiting, simRenewal{req, reply})
	if c.idle > 0 {
		c.idle = 0
		c.n.sleep(lease.GatherDelay, c.turn)
	}
}

// wait waits for a renewal, or for the next check of the sessions.
func (c *simControl) wait() {
	if len(c.waiting) > 0 {
		c.n.sleep(lease.GatherDelay, c.turn)
		return
	}
	c.waits++
	c.idle = c.waits
	wait := c.waits
	c.n.sleep(c.table.NextCheck(c.n.clock()), func() {
		if c.idle == wait {
			c.idle = 0
			c.turn()
		}
	})
}

// turn renews the sessions that have asked for it, and ends expired ones.
func (c *simControl) turn() {
	n := c.n
	if c.ended {
		c.restart()
		return
	}
	batch := c.waiting
	c.waiting = nil
	if len(batch) == 0 {
		c.endExpired()
		return
	}
	requests := make([]lease.RenewRequest, len(batch))
	for i, r := range batch {
		requests[i] = r.req
	}
	n.step(func() {
		n.w.raft.confirm(n, c.number, func(err error) {
			m := n.m
			n.step(func() {
				now := n.clock()
				n.step(func() {
					for i, answer := range n.w.opt.broken.renewed(c.table.Renewed(requests, err, m, now)) {
						batch[i].reply(answer)
					}
					if err != nil {
						c.restart()
						return
					}
					c.endExpired()
				})
			})
		})
	})
}

func (c *simControl) endExpired() {
	n, m := c.n, c.n.m
	n.step(func() {
		now := n.clock()
		n.step(func() {
			ending, due := c.table.Ending(m, now)
			if !due {
				c.wait()
				return
			}
			n.w.say("%s ends %v", n.name, ending.Sessions)
			n.decided(func() {
				c.apply(ending, func(_ state.Result, err error) {
					if err != nil {
						c.restart()
						return
					}
					c.wait()
				})
			})
		})
	})
}

// apply proposes a decision of this leader. After an interruption, it may
// propose the command again in a later term.
func (c *simControl) apply(command state.Command, done func(state.Result, error)) {
	if c.n.w.chance(0.1) {
		c.n.later(c.n.w.between(0, simLongestDelay), func() {
			if t := c.n.ruling; t != nil && t.number != c.number {
				c.n.w.raft.propose(c.n, command, nil, func(state.Result, error) {})
			}
		})
	}
	c.n.w.raft.propose(c.n, command, nil, func(verdict state.Result, err error) {
		if err == nil && verdict.Code != fault.CodeOK {
			err = verdict.Err()
		}
		done(verdict, err)
	})
}

// accept handles a proposal of a node on the leader. Sometimes it proposes the
// command a second time, much later.
func (n *simNode) accept(command state.Command, reply func(simVerdict)) {
	if _, ok := command.(state.Remove); ok {
		n.acceptRemoval(command, reply)
		return
	}
	if err := n.precheck(command); err != nil {
		reply(simVerdict{err: err})
		return
	}
	n.step(func() {
		n.w.raft.propose(n, command, nil, func(verdict state.Result, err error) { reply(simVerdict{verdict, err}) })
	})
	if w := n.w; !w.healing && w.chance(0.1) {
		w.after(w.between(0, simLongestDelay), func() {
			if t := w.raft.newest(); t.leader.ruling == t {
				t.leader.receive(func() { w.raft.propose(t.leader, command, nil, func(state.Result, error) {}) })
			}
		})
	}
}

// acceptRemoval handles one removal at a time, after all earlier entries.
func (n *simNode) acceptRemoval(command state.Command, reply func(simVerdict)) {
	t := n.ruling
	if t == nil || t.removing {
		reply(simVerdict{err: fault.ErrNoLeader})
		return
	}
	t.removing = true
	done := func(verdict state.Result, err error) {
		t.removing = false
		reply(simVerdict{verdict, err})
	}
	n.w.raft.propose(n, nil, nil, func(_ state.Result, err error) {
		if err != nil {
			done(state.Result{}, fault.ErrNoLeader)
		} else if err := n.precheck(command); err != nil {
			done(state.Result{}, err)
		} else {
			n.step(func() { n.w.raft.propose(n, command, nil, done) })
		}
	})
}

// precheck returns the reason why a leader does not propose the command, or
// nil.
func (n *simNode) precheck(command state.Command) error {
	switch c := command.(type) {
	case state.Register:
		if sm := n.sessionManager(); c.DropCopies && (sm == nil || !sm.table.KnowsOthers(n.m, c.Node, n.clock())) {
			return fault.ErrNoLeader
		}
		if id := raft.ServerID(c.Node.RaftID); n.m != nil && voters.WasRemoved(n.m, id) && slices.ContainsFunc(n.w.raft.servers, func(s raft.Server) bool { return s.ID == id && s.Suffrage == raft.Voter }) {
			return fault.ErrNoLeader
		}
	case state.Remove:
		if node, _ := state.NodeMeant(n.m, c.Node, c.RaftID); node != nil {
			return voters.NeedsVote(n.m, n.w.raft.servers, node.ID)
		}
	}
	return nil
}

// simAdmission is the response to a join request.
type simAdmission struct {
	leader  *simNode
	refused bool
}

// admit handles a join request. It adds the node, names the leader, or refuses
// a node that was removed.
func (n *simNode) admit(joiner *simNode, reply func(simAdmission)) {
	if n.sessionManager() == nil {
		reply(simAdmission{leader: n.leader})
		return
	}
	id := joiner.raftID
	_, disk, _ := strings.Cut(id, "/")
	if err := (joining.JoinRequest{Protocol: protocol.Latest, NodeID: joiner.name, Store: disk, RaftAddr: joiner.name + ":1"}).Refusal(n.m); err != nil {
		reply(simAdmission{leader: n, refused: errors.Is(err, fault.ErrJoinRefused)})
		return
	}
	n.w.raft.propose(n, nil, func(servers []raft.Server) []raft.Server {
		if slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == id }) {
			return servers
		}
		return append(servers, joiner.server(raft.Nonvoter))
	}, func(state.Result, error) { reply(simAdmission{leader: n}) })
}
