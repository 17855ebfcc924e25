package state

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// Relocation is clusterkit.Relocation.
type Relocation struct {
	From    string `json:"from,omitempty"`
	To      string `json:"to,omitempty"`
	Primary string `json:"primary,omitempty"`
}

// Relocate changes the planned nodes of a partition, if they are still equal to Desired.
type Relocate struct {
	Partition int `json:"partition"`
	Relocation
	Desired []string `json:"desired"`
}

func (Relocate) kind() commandKind { return kindRelocate }

func (c Relocate) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	p, bad := partitionAt(m, c.Partition)
	if p == nil {
		return m, bad
	}
	if c.From == "" && c.To == "" && c.Primary == "" || (c.From == "") != (c.To == "") {
		return m, refuse(fault.CodeBadRequest, "set both from and to, or only primary")
	}
	for _, id := range []string{c.From, c.To, c.Primary} {
		if id == "" {
			continue
		}
		if n, bad := NodeAt(m, id); n == nil {
			return m, bad
		}
	}
	if c.done(p.Desired) {
		return m, Result{}
	}
	if !slices.Equal(p.Desired, c.Desired) {
		return m, refuse(fault.CodeStale, "the plan of %s is now %v, not %v", p.ID, p.Desired, c.Desired)
	}
	if refused := c.refused(m, p); refused.Code != fault.CodeOK {
		return m, refused
	}
	e := newEdit(m)
	changed := e.partition(c.Partition)
	setPlan(changed, c.moved(p.Desired), p.Diverted)
	if c.To != "" && m.Protocol >= protocol.DiskUsage {
		changed.Pinned = append(changed.Pinned, c.To)
	}
	return e.result(), Result{}
}

// done reports whether the nodes are those after the relocation: it is a
// repetition.
func (c Relocate) done(nodes []string) bool {
	return (c.From == "" || !slices.Contains(nodes, c.From) && slices.Contains(nodes, c.To)) &&
		(c.Primary == "" || len(nodes) > 0 && nodes[0] == c.Primary)
}

// moved returns the nodes after the relocation, as far as it can be made.
func (c Relocate) moved(nodes []string) []string {
	nodes = slices.Clone(nodes)
	if i := slices.Index(nodes, c.From); i >= 0 && !slices.Contains(nodes, c.To) {
		nodes[i] = c.To
	}
	if i := slices.Index(nodes, c.Primary); i > 0 {
		nodes = slices.Insert(slices.Delete(nodes, i, i+1), 0, c.Primary)
	}
	return nodes
}

func (c Relocate) refused(m *topology.Map, p *topology.Partition) Result {
	if c.From != "" {
		switch {
		case !slices.Contains(p.Desired, c.From):
			return refuse(fault.CodeRefusedChange, "no copy of %s is planned on %s: the plan is %v", p.ID, c.From, p.Desired)
		case slices.Contains(p.Desired, c.To):
			return refuse(fault.CodeRefusedChange, "%s already has a copy of %s", c.To, p.ID)
		}
		if bad := usable(m.Node(c.To)); bad.Code != fault.CodeOK {
			return bad
		}
		from, to := m.Node(c.From).Zone, m.Node(c.To).Zone
		if before, after := nodesInZone(m, p.Desired, from), nodesInZone(m, p.Desired, to)+1; from != to && after > before {
			return refuse(fault.CodeRefusedChange, "%d copies of %s would be in zone %q, while zone %q has only %d now: choose a node of another zone", after, p.ID, to, from, before)
		}
	}
	if c.Primary != "" {
		if !slices.Contains(c.moved(p.Desired), c.Primary) {
			return refuse(fault.CodeRefusedChange, "no copy of %s is planned on %s, so it cannot be the primary: the plan is %v", p.ID, c.Primary, p.Desired)
		}
		return usable(m.Node(c.Primary))
	}
	return Result{}
}

// usable refuses a node that nothing is to be moved to.
func usable(n *topology.Node) Result {
	switch {
	case !n.Alive:
		return refuse(fault.CodeRefusedChange, "%s is down", n.ID)
	case n.Draining:
		return refuse(fault.CodeRefusedChange, "%s is drained: undrain it first", n.ID)
	default:
		return Result{}
	}
}

// nodesInZone counts the nodes in a zone.
func nodesInZone(m *topology.Map, nodes []string, zone string) int {
	count := 0
	for _, id := range nodes {
		if n := m.Node(id); n != nil && n.Zone == zone {
			count++
		}
	}
	return count
}
