package state

import (
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// VolatilePrefix marks the stores that end with their process. So each copy shows
// whether it can return after a restart.
const VolatilePrefix = "volatile-"

// IsVolatile reports whether a copy ends with the process of its node.
func IsVolatile(c topology.Member) bool { return strings.HasPrefix(c.Store, VolatilePrefix) }

// isGone reports whether the copy is permanently lost: it was in the memory of a
// process, and its node now has another store. A node that only does not respond may
// still have its data.
func (e *edit) isGone(c topology.Member) bool {
	n := e.node(c.Node)
	return n != nil && n.Store != c.Store && IsVolatile(c)
}

// assignLost starts partitions empty whose in-sync copies are all permanently lost.
// Nothing else could bring them back into service. Copies that were still being made
// from the lost data are dropped.
func (e *edit) assignLost() {
	for i := range e.partitions {
		p := &e.partitions[i]
		if IsAssigned(p) && !slices.ContainsFunc(p.InSync, func(c topology.Member) bool { return !e.isGone(c) }) {
			e.assign(i, "begins empty: every process that had its data is gone")
		}
	}
}
