package health

import (
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// AdviseOnSpace warns about nodes whose replicas are diverted for lack of disk space, and about those that
// cannot shed enough. It says nothing while each node needs all data, because no replica can move then.
func AdviseOnSpace(m *topology.Map) (warnings []string) {
	staying := nodesWhere(m.Nodes, func(n topology.Node) bool { return !n.Draining })
	if len(m.Disks) == 0 || len(staying) <= m.Config.ReplicationFactor {
		return nil
	}
	diverted, leaving := countDiversions(m)
	for _, n := range staying {
		switch {
		case leaving[n.ID] > 0:
			warnings = append(warnings, fmt.Sprintf("%s is low on disk space, and is moving %d of its replicas to other nodes: "+
				"delete data, enlarge the disk or add a node", n.ID, leaving[n.ID]))
		case diverted[n.ID] > 0:
			warnings = append(warnings, fmt.Sprintf("%s lacks the disk space for %d of its replicas, so other nodes hold them until it has room: "+
				"delete data, enlarge the disk or lower its weight", n.ID, diverted[n.ID]))
		}
	}
	space := state.PredictSpace(m)
	stuck := nodesWhere(staying, func(n topology.Node) bool {
		isPlanned := slices.ContainsFunc(m.Partitions, func(p topology.Partition) bool { return slices.Contains(p.Desired, n.ID) })
		return n.Alive && isPlanned && space.IsLow(n.ID)
	})
	awaitsReport := slices.ContainsFunc(staying, func(n topology.Node) bool {
		_, reported := m.Disk(n.ID)
		return n.Alive && !reported
	})
	if len(stuck) == 0 || awaitsReport {
		return warnings
	}
	reason := "no other node has room for them in a suitable zone: delete data, enlarge the disks or add a node"
	if m.Paused {
		reason = "rebalancing is paused: use kvctl migration resume, or ResumeMoves"
	}
	return append(warnings, fmt.Sprintf("disk space is low on %s, but replicas stay there because %s", nodeNames(stuck), reason))
}

// countDiversions counts the diverted replicas of each node, and those of them that it still has.
func countDiversions(m *topology.Map) (diverted, leaving map[string]int) {
	diverted, leaving = map[string]int{}, map[string]int{}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		for _, d := range p.Diverted {
			diverted[d.From]++
			if _, isMember := m.CurrentMember(p, d.From); isMember {
				leaving[d.From]++
			}
		}
	}
	return diverted, leaving
}
