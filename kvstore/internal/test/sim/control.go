package sim

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

const (
	lease   = 500 * time.Millisecond
	renewal = 125 * time.Millisecond
	watch   = 40 * time.Millisecond
)

// leaseWait is how long the control plane waits after the last renewal before
// it ends a session: W in the design. It is W >= L*(1+rho)/(1-rho), plus a
// small margin.
const leaseWait = lease*101/99 + 10*time.Millisecond

// control simulates the control plane as an atomic register with
// compare-and-set.
type control struct {
	w        *world
	rate     float64
	view     partition.View // its slices are replaced, never changed
	sessions []session
	// elected is the incarnation of the session under which the primary was
	// elected.
	elected     uint64
	incarnation uint64 // the last one that was given to a member
	// pendingMinInSync replaces that of the view when enough members are in sync.
	pendingMinInSync int
	// wereInSync is the in-sync set of the last version.
	wereInSync []partition.Member
	departures []departure
}

// session is the control plane's record of a node's session.
type session struct {
	incarnation uint64
	open        bool
	renewed     time.Duration // on the control plane's clock
}

func newControl(w *world) *control {
	return &control{w: w, rate: w.clockRate(), sessions: make([]session, w.opt.Nodes)}
}

func (c *control) clock() time.Duration { return time.Duration(float64(c.w.now) * c.rate) }

// nodeOf returns the index of the node that a member is on. The name of a node
// is a letter.
func nodeOf(m partition.Member) int { return int(m.Node[0] - 'A') }

// bootstrap assigns the partition to every node; the first two are in-sync.
func (c *control) bootstrap() {
	for _, n := range c.w.nodes {
		c.incarnation++
		c.view.Members = append(c.view.Members, partition.Member{Node: n.name, Store: n.disk.Store, Incarnation: c.incarnation})
	}
	c.view.InSync = slices.Clone(c.view.Members[:min(2, len(c.view.Members))])
	c.view.Absent = c.view.Members
	c.view.Epoch, c.view.Version, c.view.MinInSync = 1, 1, c.w.opt.MinInSync
	c.view.Primary = c.view.Members[0]
	c.view.Nodes = min(3, len(c.view.Members))
	c.wereInSync = c.view.InSync
	c.elected = 1
	c.w.after(0, c.watch)
}

// watch ends sessions that were not renewed in time, and elects primaries.
func (c *control) watch() {
	for i := range c.sessions {
		s := &c.sessions[i]
		if s.open && c.clock() >= s.renewed+leaseWait {
			s.open = false
			c.w.note("deposed", i, s.incarnation, 0, 0)
			c.sessionsChanged()
			c.endDeparturesOf(i, c.view.Version)
		}
	}
	c.elect()
	c.w.after(watch, c.watch)
}

// sessionsChanged updates the list of members without an open session.
func (c *control) sessionsChanged() {
	c.view.Absent = nil
	for _, m := range c.view.Members {
		if !c.present(m) {
			c.view.Absent = append(c.view.Absent, m)
		}
	}
}

func (c *control) present(m partition.Member) bool { return c.sessions[nodeOf(m)].open }

// elect chooses another primary if the current one has no open session, or a
// newer session than the one it was elected under.
func (c *control) elect() {
	if p := c.view.Primary; c.present(p) && c.sessions[nodeOf(p)].incarnation == c.elected && slices.Contains(c.view.Members, p) {
		return
	}
	var candidates []partition.Member
	for _, m := range c.view.InSync {
		if c.present(m) {
			candidates = append(candidates, m)
		}
	}
	if len(candidates) > 0 {
		c.lead(pick(c.w, candidates...))
	}
}

func (c *control) lead(m partition.Member) {
	c.view.Primary = m
	c.view.Epoch++
	c.elected = c.sessions[nodeOf(m)].incarnation
	c.w.count(epochs)
	c.changed()
	c.w.ambush(electing, c.w.nodes[nodeOf(m)])
}

func (c *control) changed() {
	c.view.Version++
	c.raiseMinInSync()
	c.noteDepartures()
	c.sessionsChanged()
	c.w.note("view", nodeOf(c.view.Primary), c.view.Epoch, c.view.Version, uint64(len(c.view.InSync)))
	for _, n := range c.w.nodes {
		c.push(n)
	}
}

// push sends the view to a node, with the incarnation of the node's latest
// session that the view includes.
func (c *control) push(n *node) {
	v, incarnation := c.view, c.sessions[n.id].incarnation
	c.w.toNode(controlPlane, n, func() { n.learn(v, incarnation) })
}

// register opens a session for a new process, or reopens one for a node whose
// session had ended. If the node has a new store, that store takes the place of
// the old one.
func (c *control) register(n *node, store string, incarnation uint64) {
	s := &c.sessions[n.id]
	if incarnation <= s.incarnation || n.disk.Store != store {
		return
	}
	*s = session{incarnation: incarnation, open: true, renewed: c.clock()}
	c.sessionsChanged()
	if old, ok := c.memberOn(n); ok && old.Store != store {
		c.replace(old, store)
	}
	c.endDeparturesOf(n.id, c.view.Version)
	c.elect()
	c.push(n)
}

// replace replaces a member by a new one on the same node, outside the in-sync
// set.
func (c *control) replace(old partition.Member, store string) {
	c.incarnation++
	member := partition.Member{Node: old.Node, Store: store, Incarnation: c.incarnation}
	c.view.Members = slices.Clone(c.view.Members)
	c.view.Members[slices.Index(c.view.Members, old)] = member
	c.view.InSync = slices.Clone(c.view.InSync)
	if i := slices.Index(c.view.InSync, old); i >= 0 {
		c.view.InSync = slices.Delete(c.view.InSync, i, i+1)
	}
	c.changed()
}

// renew renews a session and reports whether it is still open.
func (c *control) renew(n *node, incarnation uint64) bool {
	s := &c.sessions[n.id]
	if s.incarnation != incarnation || !s.open {
		return false
	}
	s.renewed = c.clock()
	return true
}

func (c *control) changeInSync(p partition.InSyncChange) {
	if p.Epoch != c.view.Epoch || p.Version != c.view.Version || len(p.InSync) == 0 {
		return
	}
	for _, m := range p.InSync {
		if !slices.Contains(c.view.Members, m) {
			return
		}
	}
	c.view.InSync = slices.Clone(p.InSync)
	if p.Branch != nil {
		c.recordBranch(*p.Branch)
	}
	c.w.count(inSyncChanges)
	c.changed()
	c.w.ambush(changing, c.w.nodes[nodeOf(c.view.Primary)])
}

// recordBranch assigns the members again that the primary has not compared with its log.
func (c *control) recordBranch(b partition.Branch) {
	c.view.BranchEpoch = c.view.Epoch
	c.view.Members = slices.Clone(c.view.Members)
	for i, m := range c.view.Members {
		if !slices.Contains(b.Compared, m) {
			c.incarnation++
			c.view.Members[i].Incarnation = c.incarnation
		}
	}
}

func (c *control) transfer(t partition.Transfer) {
	if t.Epoch != c.view.Epoch {
		return
	}
	if slices.Contains(c.view.InSync, t.To) && c.present(t.To) {
		c.lead(t.To)
		return
	}
	for _, m := range c.view.InSync {
		if c.present(m) {
			c.lead(m)
			return
		}
	}
	// No in-sync member has an open session. elect chooses a primary as soon as
	// one does.
	c.elected = 0
}
