package sim

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// operate changes min-in-sync or the number of copies, and schedules the next change.
func (w *world) operate() {
	if w.healing {
		return
	}
	n := pick(w, w.nodes...)
	switch member, assigned := w.control.memberOn(n); {
	case !assigned:
		w.control.assign(n)
	case !w.completeExcept(nil):
		// Giving up copies while a disk has lost data is outside the guarantees.
	case w.chance(0.4):
		w.control.release(member)
	default:
		w.control.setMinInSync(1 + w.rng.IntN(len(w.control.view.Members)))
	}
	w.ambush(changing, w.leader())
	w.after(w.between(0, lease), w.operate)
}

func (c *control) setMinInSync(copies int) {
	c.w.note("min in sync", 0, uint64(copies), 0, 0)
	c.pendingMinInSync = copies
	if copies < c.view.MinInSync {
		c.w.count(falls)
		c.view.MinInSync = copies
	}
	c.changed()
}

func (c *control) raiseMinInSync() {
	if c.view.MinInSync < c.pendingMinInSync && c.pendingMinInSync <= len(c.view.InSync) {
		c.w.count(rises)
		c.view.MinInSync = c.pendingMinInSync
	}
}

func (c *control) memberOn(n *node) (partition.Member, bool) {
	i := slices.IndexFunc(c.view.Members, func(m partition.Member) bool { return m.Node == n.name })
	if i < 0 {
		return partition.Member{}, false
	}
	return c.view.Members[i], true
}

// assign makes the node a learner, unless it is a member.
func (c *control) assign(n *node) {
	if _, assigned := c.memberOn(n); !assigned {
		c.incarnation++
		c.view.Members = append(slices.Clone(c.view.Members), partition.Member{Node: n.name, Store: n.disk.Store, Incarnation: c.incarnation})
		c.changed()
	}
}

// release removes a replica, if enough others are in sync.
func (c *control) release(m partition.Member) {
	without := func(members []partition.Member) []partition.Member {
		return slices.DeleteFunc(slices.Clone(members), func(other partition.Member) bool { return other == m })
	}
	if rest := without(c.view.InSync); m != c.view.Primary && len(rest) >= c.view.MinInSync {
		c.w.count(releases)
		c.view.Members = without(c.view.Members)
		c.view.InSync = rest
		c.changed()
	}
}

// checkCopies checks the entry that n has just committed against the control plane's
// min-in-sync, which n may not know yet. It checks until the first disk loses data.
func (w *world) checkCopies(n *node) {
	if c := &w.result.Counts; c[wipes]+c[forgotten]+c[rollbacks]+c[damages] > 0 {
		return
	}
	disks := 0
	for _, other := range w.nodes {
		if other.disk.Holds(w.ledger.end()) {
			disks++
		}
	}
	if needed := w.control.view.MinInSync; disks < needed {
		w.violate(Copies, "%s commits lsn %d on %d disks, and min-in-sync is %d", n.name, len(w.ledger), disks, needed)
	}
}
