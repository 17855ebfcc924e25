package sim

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

const (
	// comparing is how long a node waits for a digest.
	comparing = 400 * time.Millisecond
	// comparingAgain is how often a node checks whether the digest is available.
	comparingAgain = 15 * time.Millisecond
	// repairing is how often a node asks the control plane to replace its damaged
	// copy.
	repairing = 200 * time.Millisecond
)

// damage removes a random key from a copy, if the copy has any.
func (w *world) damage(i Items) {
	keys := make([]string, 0, len(i))
	for key := range i {
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return
	}
	slices.Sort(keys)
	w.count(damages)
	delete(i, pick(w, keys...))
}

// digestAt calls f with the digest of the storage at an entry, as soon as the
// storage includes that entry. It calls f with false if the digest is not
// available by end.
func (n *node) digestAt(lsn uint64, end time.Duration, f func(digest uint64, ok bool)) {
	if n.committed >= lsn {
		n.storeNow()
		n.replica.Applied(n.disk.Storage.At.LSN)
	}
	digest, marked := n.marks[lsn]
	switch at := n.disk.Storage.At.LSN; {
	case at == lsn:
		f(n.disk.Storage.Items.Digest(), true)
	case at > lsn || n.w.now >= end:
		f(digest, marked)
	default:
		n.later(comparingAgain, func() { n.digestAt(lsn, end, f) })
	}
}

// compare compares the copy of another member with the node's own copy.
func (n *node) compare(v partition.Verify) {
	peer, process, end := n.w.nodes[nodeOf(v.Member)], n.process, n.w.now+comparing
	answered := false
	answer := func(verdict partition.Verdict) {
		if !answered && process == n.process {
			answered = true
			n.w.note("compared", n.id, uint64(peer.id), v.At, uint64(verdict))
			n.replica.Verified(v, verdict)
		}
	}
	n.later(comparing, func() { answer(partition.Undecided) })
	n.digestAt(v.At, end, func(own uint64, ok bool) {
		if !ok {
			answer(partition.Undecided)
			return
		}
		n.w.toNode(n.id, peer, func() {
			if peer.replica.Self() != v.Member {
				return
			}
			peer.digestAt(v.At, end, func(other uint64, ok bool) {
				verdict := partition.Undecided
				switch {
				case ok && other == own:
					verdict = partition.Equal
					n.w.count(comparisons)
				case ok:
					verdict = partition.Different
				}
				n.w.toNode(peer.id, n, func() { answer(verdict) })
			})
		})
	})
}

// refuse tells a member that its copy must not be used.
func (n *node) refuse(m partition.Member) {
	peer := n.w.nodes[nodeOf(m)]
	n.w.toNode(n.id, peer, func() {
		if peer.replica.Self() == m && !slices.Contains(peer.view.InSync, m) && peer.disk.Refused == (partition.Member{}) {
			peer.disk.Refused = m
			peer.repair()
		}
	})
}

// repair asks the control plane for a new assignment until the node's refused
// copy has been replaced.
func (n *node) repair() {
	if m := n.disk.Refused; m != (partition.Member{}) {
		n.w.toControl(n, func() { n.w.control.rebuildReplica(m) })
		n.later(repairing, n.repair)
	}
}

// discard replaces a refused copy by an empty one, once the node has a new
// assignment. It keeps only the promise. The simulation treats this as a
// restart.
func (n *node) discard() bool {
	refused := n.disk.Refused
	if refused == (partition.Member{}) || slices.Contains(n.view.Members, refused) {
		return false
	}
	n.w.note("discard", n.id, refused.Incarnation, 0, 0)
	n.w.count(remade)
	promise := n.replica.Promise()
	n.crash()
	n.disk = NewDisk(refused.Store)
	n.disk.State.Promise = promise
	n.start()
	return true
}

// rebuildReplica gives a member a new incarnation outside the in-sync set, so
// that the node copies the data again. It does so only if another in-sync
// member has an open session.
func (c *control) rebuildReplica(m partition.Member) {
	other := func(o partition.Member) bool { return o != m && c.present(o) }
	if slices.Contains(c.view.Members, m) && slices.ContainsFunc(c.view.InSync, other) {
		c.replace(m, m.Store)
		c.elect()
	}
}
