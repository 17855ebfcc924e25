package controlsim

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/handover"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// This file contains what a node does for its session and its roles. It follows
// the loops of lease.Client, handover.Handover and proposal/proposer.go.

func (n *simNode) awaitMap() {
	if n.m == nil {
		n.sleep(20*time.Millisecond, n.awaitMap)
		return
	}
	n.open()
}

// open registers the node. It repeats this until the session is open.
func (n *simNode) open() {
	if n.stopping {
		return
	}
	d := n.w.between(100*time.Microsecond, 5*time.Millisecond)
	if !n.w.healing && n.w.chance(0.02) {
		d = n.w.between(0, 500*time.Millisecond)
	}
	n.later(d, func() {
		incarnation := n.localSession.Session.Incarnation
		n.incarnation = incarnation
		n.known = (&datadir.Identity{Processes: n.known}).Remember(n.processID())
		known := n.known
		n.step(func() {
			n.session = incarnation
			n.propose(state.Register{Node: n.self(incarnation), DropCopies: !n.w.opt.managed, Known: known, Storage: n.storageReport()}, func(verdict state.Result, err error) {
				n.localSession.Registered(verdict, err)
				switch {
				case n.localSession.Open:
					n.w.say("%s has opened session %d", n.name, incarnation)
					n.known = []string{n.processID()}
					n.suspect = nil
					n.keep()
				case errors.Is(err, fault.ErrStaleIncarnation):
					n.open()
				case errors.Is(err, fault.ErrJoinRefused):
					n.leave()
				case errors.Is(err, fault.ErrUnknown):
					n.sleep(wait.MinRetry, n.open)
				default:
					n.sleep(wait.MaxRetry, n.open)
				}
			})
		})
	})
}

// self returns the node as it sees itself. It may have read this in the log,
// about an earlier node with the same ID.
func (n *simNode) self(incarnation uint64) topology.Node {
	self := topology.Node{ID: n.name, Store: n.store, RaftID: n.raftID, RaftAddr: n.name + ":1", Incarnation: incarnation, Process: n.processID(), Protocol: protocol.Latest}
	if zones := n.w.opt.zones; zones != "" {
		self.Zone = string(zones[n.id%len(zones)])
	}
	if n.m == nil {
		return self
	}
	if known := n.m.Node(n.name); known != nil {
		self.Draining = known.Draining
	}
	return self
}

// server returns the node's entry in the Raft configuration.
func (n *simNode) server(suffrage raft.ServerSuffrage) raft.Server {
	return raft.Server{ID: raft.ServerID(n.raftID), Suffrage: suffrage, Address: raft.ServerAddress(raftnode.PeerAddr(n.raftID, n.name+":1"))}
}

// keep renews the session until it has ended.
func (n *simNode) keep() {
	if n.stopping {
		return
	}
	asked := n.clock()
	n.step(func() {
		n.renew(lease.RenewRequest{Session: n.localSession.Session, Applied: uint64(n.applied)}, func(resp lease.RenewResponse, err error) {
			n.decided(func() {
				answered := n.clock()
				if n.stopping {
					return
				}
				if err != nil {
					n.sleep(clusterkit.DefaultLeaseDuration/lease.RenewalsPerLease/10, n.keep)
					return
				}
				was := n.localSession.Session
				n.localSession.Renewed(n.w.opt.broken.asked(asked, answered), resp)
				if !n.localSession.Open {
					n.localSession = n.w.opt.broken.ended(n.localSession, was)
					n.open()
					return
				}
				n.lease = n.localSession.Lease
				n.sleep(resp.Again, n.keep)
			})
		})
	})
}

// renew sends a renewal to the leader. It gives up when the node learns of
// another leader.
func (n *simNode) renew(req lease.RenewRequest, done func(lease.RenewResponse, error)) {
	serve := func(leader *simNode, reply func(lease.RenewResponse)) {
		if sm := leader.sessionManager(); sm != nil {
			sm.renew(req, reply)
		} else {
			reply(lease.RenewResponse{Code: fault.CodeNoLeader})
		}
	}
	finish := func(resp lease.RenewResponse, err error) {
		if err == nil && resp.Code != fault.CodeOK {
			err = fault.FromCode(resp.Code, resp.Message)
		}
		done(resp, err)
	}
	leader := n.leader
	if n.sessionManager() != nil {
		leader = n
	}
	if leader == nil || leader == n && n.sessionManager() == nil {
		n.step(func() { finish(lease.RenewResponse{}, fault.ErrNoLeader) })
		return
	}
	finish = whileSimLeads(n, leader, finish)
	simCall(n, leader, clusterkit.DefaultLeaseDuration, func(reply func(lease.RenewResponse)) { serve(leader, reply) }, finish)
}

// whileSimLeads ends the call when the node learns of another leader.
func whileSimLeads[A any](n, leader *simNode, finish func(A, error)) func(A, error) {
	ended := false
	end := func(a A, err error) {
		if !ended {
			ended = true
			finish(a, err)
		}
	}
	if leader != n {
		n.abandon = func() { end(*new(A), fault.ErrUnknown) }
	}
	return end
}

// simVerdict is the answer to a proposal.
type simVerdict struct {
	verdict state.Result
	err     error
}

// propose sends a command to the leader. It retries as long as it is certain
// that nothing was proposed.
func (n *simNode) propose(c state.Command, done func(state.Result, error)) {
	n.proposeUntil(c, n.clock()+raftnode.ProposeTimeout, wait.MinRetry, done)
}

func (n *simNode) proposeUntil(c state.Command, deadline, delay time.Duration, done func(state.Result, error)) {
	finish := func(a simVerdict, err error) {
		if err == nil {
			err = a.err
		}
		if err == nil && a.verdict.Code != fault.CodeOK {
			err = a.verdict.Err()
		}
		if !errors.Is(err, fault.ErrNoLeader) || n.clock() >= deadline {
			done(a.verdict, err)
			return
		}
		n.sleep(delay, func() { n.proposeUntil(c, deadline, wait.RetryBackoff.Next(delay), done) })
	}
	leader := n.leader
	if n.ruling != nil {
		leader = n
	}
	if leader == nil || leader == n && n.ruling == nil {
		n.step(func() { finish(simVerdict{}, fault.ErrNoLeader) })
		return
	}
	if _, registers := c.(state.Register); registers {
		finish = whileSimLeads(n, leader, finish)
	}
	simCall(n, leader, max(deadline-n.clock(), time.Millisecond), func(reply func(simVerdict)) { leader.accept(c, reply) }, finish)
}

// isPrimary simulates IsPrimary.
func (n *simNode) isPrimary(i int) bool { return n.mayAct() && n.leads(i) }

func (n *simNode) mayAct() bool {
	return n.up && n.m != nil && !n.stopping && n.w.opt.broken.holds(n, n.lease)
}

func (n *simNode) leads(i int) bool {
	p := &n.m.Partitions[i]
	return p.Primary == n.name && state.HasInSync(p, n.name, n.store) && !n.ended.Has(p)
}

// handOver transfers partitions to their planned primaries, one at a time.
func (n *simNode) handOver() {
	for i := range n.m.Partitions {
		req, due := handover.DueTransfer(n.m, &n.m.Partitions[i], n.name, nil)
		if due && !n.stopping {
			n.hand(req, n.handOver)
			return
		}
	}
	n.handing = false
}

// hand ends the node's role, if its map still shows that epoch. Then it repeats
// the transfer until it succeeds.
func (n *simNode) hand(req state.TransferRequest, then func()) {
	p := &n.m.Partitions[req.Partition]
	if p.Epoch == req.Epoch && p.Primary == req.From && n.w.opt.broken != breakGiveUp {
		n.ended = n.ended.With(req.Partition, req.Epoch)
	}
	n.step(func() {
		n.propose(state.Transfer{TransferRequest: req}, func(_ state.Result, err error) {
			if err == nil || errors.Is(err, fault.ErrStale) {
				n.w.result.handOvers++
				// The new map arrives a little later.
				n.sleep(5*time.Millisecond, then)
				return
			}
			n.sleep(wait.MinRetry, func() { n.hand(req, then) })
		})
	})
}
