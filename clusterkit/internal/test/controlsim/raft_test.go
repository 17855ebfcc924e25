package controlsim

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// simRaft guarantees exactly what Raft guarantees: one leader per term, and one log
// that all nodes apply in order. Everything else is up to the simulation. It elects any
// node that a majority can vote for, and decides which entries of deposed leaders
// survive. It lets deposed leaders continue, and lets nodes apply entries late. Leaders
// and callers may never learn the outcome of a proposal.
type simRaft struct {
	w *simWorld
	// log contains the committed entries. state is the map after the last one.
	log     []simEntry
	state   *topology.Map
	servers []raft.Server
	// terms contains the terms that had a leader, with the newest last.
	terms []*simTerm
	// missing is the time since which no leader can commit. After
	// electionTimeout, another leader is elected.
	missing, electionTimeout time.Duration
	// slow is the time until which the leader's writes are slow.
	slow time.Duration
}

type simEntry struct {
	term uint64
	// m is the map after the entry.
	m *topology.Map
}

// simTerm is one term and its leader.
type simTerm struct {
	number uint64
	leader *simNode
	// removing is true while the leader checks and proposes a removal.
	removing bool
	// over is true when the leader knows that its term has ended, or has
	// crashed.
	over bool
	// known is the length of the log that the leader knows to be committed.
	known int
	// base is the length of the log before tail. The first inherited entries of
	// tail are from earlier terms. They are committed together with an entry of
	// this term.
	base, inherited int
	tail            []*simProposal
	// waiting contains the proposals whose outcome the leader has not reported
	// yet.
	waiting     []*simProposal
	replicating bool
}

// simProposal is an uncommitted entry.
type simProposal struct {
	term *simTerm
	// command is nil in a barrier, and in an entry that changes the servers.
	command state.Command
	change  func([]raft.Server) []raft.Server
	done    func(state.Result, error)
}

// end reports the outcome, at most once.
func (p *simProposal) end(verdict state.Result, err error) {
	t := p.term
	if i := slices.Index(t.waiting, p); i >= 0 {
		t.waiting = slices.Delete(t.waiting, i, i+1)
		p.done(verdict, err)
	}
}

func newSimRaft(w *simWorld) *simRaft {
	r := &simRaft{w: w, electionTimeout: w.between(0, time.Second)}
	config := topology.Config{
		ClusterName:       clusterkit.DefaultClusterName,
		PartitionCount:    w.opt.partitions,
		ReplicationFactor: w.opt.replicas,
		MinInSync:         min(2, w.opt.replicas),
		Hash:              topology.HashXX64,
		LeaseDuration:     clusterkit.DefaultLeaseDuration,
	}
	if err := state.CheckConfig(config); err != nil {
		panic(err)
	}
	if w.opt.grows {
		config = state.Growing(config)
	}
	r.state, _ = state.Apply(state.Bootstrap{ClusterUUID: "cluster", Protocol: protocol.Latest, Config: config}, nil, 1)
	r.log = []simEntry{{1, r.state}}
	for i, n := range w.nodes[:w.opt.nodes-w.opt.joiners] {
		suffrage := raft.Voter
		if i >= voters.Max {
			suffrage = raft.Nonvoter
		}
		r.servers = append(r.servers, n.server(suffrage))
	}
	w.after(0, r.watch)
	return r
}

func (r *simRaft) newest() *simTerm {
	if len(r.terms) == 0 {
		return nil
	}
	return r.terms[len(r.terms)-1]
}

// lets reports whether the node is a server with at least this suffrage.
func (r *simRaft) lets(n *simNode, suffrage raft.ServerSuffrage) bool {
	return slices.ContainsFunc(r.servers, func(s raft.Server) bool {
		return string(s.ID) == n.raftID && (s.Suffrage == suffrage || s.Suffrage == raft.Voter)
	})
}

// majority reports whether the selected nodes are a majority of the voters.
func (r *simRaft) majority(selected func(*simNode) bool) bool {
	voters, with := 0, 0
	for _, s := range r.servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		for _, n := range r.w.nodes {
			if n.raftID == string(s.ID) && selected(n) {
				with++
			}
		}
	}
	return 2*with > voters
}

// hasQuorum reports whether a majority of the voters responds to the node.
func (r *simRaft) hasQuorum(by *simNode) bool {
	return by.runs() && r.majority(func(n *simNode) bool { return n.runs() && (n == by || r.w.reach(n, by)) })
}

// watch elects a new leader when none can commit.
func (r *simRaft) watch() {
	w := r.w
	w.after(50*time.Millisecond, r.watch)
	t := r.newest()
	if t != nil && !t.over && r.hasQuorum(t.leader) {
		r.missing = w.now
		return
	}
	if t != nil && !t.over && w.now-r.missing > raftnode.LeaderLease {
		t.leader.step(func() { r.stepDown(t) })
	}
	if w.now-r.missing < r.electionTimeout {
		return
	}
	first := w.rng.IntN(len(w.nodes))
	for i := range w.nodes {
		if r.elect(w.nodes[(first+i)%len(w.nodes)]) {
			return
		}
	}
}

// elect makes the node the leader of a new term, if a majority can vote for it.
func (r *simRaft) elect(n *simNode) bool {
	w := r.w
	if !r.lets(n, raft.Voter) || !r.hasQuorum(n) || n.ruling != nil {
		return false
	}
	number := uint64(2)
	if old := r.newest(); old != nil {
		number = old.number + 1
		r.depose(old)
	}
	t := &simTerm{number: number, leader: n, known: len(r.log), base: len(r.log)}
	t.tail = r.survivors()
	t.inherited = len(t.tail)
	t.tail = append(t.tail, &simProposal{term: t})
	r.terms = append(r.terms, t)
	r.missing, r.electionTimeout = w.now, w.between(raftnode.ElectionTimeout, 2*raftnode.ElectionTimeout)
	n.ruling = t
	w.result.elections++
	w.say("%s leads term %d, %d entries of others survive", n.name, number, t.inherited)
	w.mix(number, uint64(n.id), uint64(t.inherited))
	r.replicate(t)
	r.beat(t)
	n.step(func() { n.notified(t) })
	return true
}

// depose decides how many of the leader's entries the majority had when it
// elected another leader. These entries are committed, although the old leader
// may not know it yet. It learns of this and of the new leader later, or never.
// After all faults have ended, it learns of them as soon as the new leader
// reaches it.
func (r *simRaft) depose(old *simTerm) {
	w, leader := r.w, old.leader
	chosen := w.rng.IntN(len(old.tail) + 1)
	if old.base != len(r.log) || chosen <= old.inherited {
		chosen = 0
	}
	outcomes := r.commit(old, chosen)
	if old.over {
		return
	}
	if w.chance(0.5) {
		leader.later(w.between(0, 500*time.Millisecond), func() { r.learn(old, outcomes) })
	}
	limit := time.Second
	if w.chance(0.1) {
		limit = 4 * time.Second
	}
	leader.later(w.between(0, limit), func() { r.stepDown(old) })
}

// survivors returns the entries of deposed leaders that the next leader has.
func (r *simRaft) survivors() []*simProposal {
	var with []*simTerm
	for _, t := range r.terms {
		if t.base == len(r.log) && len(t.tail) > 0 {
			with = append(with, t)
		}
	}
	if len(with) == 0 {
		return nil
	}
	tail := with[r.w.rng.IntN(len(with))].tail
	return slices.Clone(tail[:r.w.rng.IntN(len(tail)+1)])
}

// simOutcome is the leader's answer to a proposal.
type simOutcome struct {
	proposal *simProposal
	index    int
	verdict  state.Result
}

// commit appends the first entries of the leader's tail to the log.
func (r *simRaft) commit(t *simTerm, count int) []simOutcome {
	var outcomes []simOutcome
	for _, p := range t.tail[:count] {
		o := simOutcome{proposal: p, index: len(r.log) + 1}
		next := r.state
		if p.command != nil {
			next, o.verdict = r.w.opt.broken.apply(p.command, r.state, p.term.number)
		}
		if p.change != nil {
			r.servers = p.change(slices.Clone(r.servers))
			r.w.say("servers are %v", r.servers)
		}
		r.log = append(r.log, simEntry{p.term.number, next})
		prev := r.state
		r.state = next
		if next != prev {
			r.w.committed(prev, next, p.command)
		}
		outcomes = append(outcomes, o)
	}
	t.tail = t.tail[count:]
	t.base = len(r.log)
	t.inherited = max(0, t.inherited-count)
	return outcomes
}

// learn tells the leader that some of its entries are committed. The leader
// applies them and reports the outcomes.
func (r *simRaft) learn(t *simTerm, outcomes []simOutcome) {
	for _, o := range outcomes {
		if t.over {
			return
		}
		t.known = max(t.known, o.index)
		t.leader.advance(o.index)
		if o.proposal.term == t {
			o.proposal.end(o.verdict, nil)
		}
	}
}

// handOn makes another node the leader, if one can be elected.
func (r *simRaft) handOn(n *simNode) {
	if n.ruling != nil {
		r.stepDown(n.ruling)
	}
	for _, other := range r.w.nodes {
		if other != n && r.elect(other) {
			return
		}
	}
}

// handOnTo is like handOn, and chooses among the given servers.
func (r *simRaft) handOnTo(n *simNode, successors []raft.ServerID) {
	if n.ruling != nil {
		r.stepDown(n.ruling)
	}
	for _, other := range r.w.nodes {
		if slices.Contains(successors, raft.ServerID(other.raftID)) && r.elect(other) {
			return
		}
	}
}

// stepDown ends the term for its leader. The leader reports an unknown outcome
// for its uncommitted entries, and some of them may still be committed.
func (r *simRaft) stepDown(t *simTerm) {
	if t.over {
		return
	}
	r.w.say("%s steps down from term %d", t.leader.name, t.number)
	t.over = true
	if t.leader.ruling == t {
		t.leader.ruling = nil
	}
	if c := t.leader.control; c != nil && c.term == t {
		t.leader.step(func() { c.ended = true })
	}
	for _, p := range slices.Clone(t.waiting) {
		p.end(state.Result{}, fault.ErrUnknown)
	}
}

// propose appends an entry to the log of a node that believes to be the leader.
// done runs in the node's process, if the process ever learns the outcome.
func (r *simRaft) propose(n *simNode, c state.Command, change func([]raft.Server) []raft.Server, done func(state.Result, error)) {
	t := n.ruling
	if t == nil {
		done(state.Result{}, fault.ErrNoLeader)
		return
	}
	p := &simProposal{term: t, command: c, change: change, done: done}
	t.tail = append(t.tail, p)
	t.waiting = append(t.waiting, p)
	r.replicate(t)
}

// confirm reports whether the node led the term at some moment after the call. The node may learn
// that much later.
func (r *simRaft) confirm(n *simNode, term uint64, done func(error)) {
	n.later(r.w.between(100*time.Microsecond, time.Millisecond), func() {
		switch t := n.ruling; {
		case t == nil || t.number != term:
			done(fault.ErrNoLeader)
		case t == r.newest() && r.hasQuorum(n), r.w.opt.broken == breakConfirm:
			n.step(func() { done(nil) })
		default:
			n.later(20*time.Millisecond, func() { r.confirm(n, term, done) })
		}
	})
}

// replicate repeatedly commits the leader's entries.
func (r *simRaft) replicate(t *simTerm) {
	if t.replicating || len(t.tail) == 0 || t.over {
		return
	}
	w := r.w
	t.replicating = true
	count := len(t.tail)
	d := w.between(300*time.Microsecond, 3*time.Millisecond)
	if w.now < r.slow {
		d = w.between(0, 1500*time.Millisecond)
	}
	t.leader.later(d, func() {
		t.replicating = false
		switch {
		case t.over || t != r.newest():
			return // no node follows it any more
		case !r.hasQuorum(t.leader):
			t.leader.later(20*time.Millisecond, func() { r.replicate(t) })
			return
		}
		before := r.state
		outcomes := r.commit(t, count)
		t.known = len(r.log)
		t.leader.step(func() { r.learn(t, outcomes) })
		if before != r.state {
			r.push(t)
		}
		r.replicate(t)
	})
}

// push tells the other nodes how much is committed.
func (r *simRaft) push(t *simTerm) {
	w := r.w
	for _, n := range w.nodes {
		if known := t.known; n != t.leader && r.lets(n, raft.Nonvoter) {
			t.leader.later(w.between(0, raftnode.CommitTimeout), func() {
				w.send(t.leader, n, func() { n.follow(t, known) })
			})
		}
	}
}

// beat repeats the heartbeats, so that nodes that missed one get a later one.
func (r *simRaft) beat(t *simTerm) {
	if !t.over {
		r.push(t)
		t.leader.later(100*time.Millisecond, func() { r.beat(t) })
	}
}
