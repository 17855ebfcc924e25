package state

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// withShedReleases adds the releases of diverted replicas whose successors are in sync. Other releases
// wait for all planned replicas. But one of those may be on another full disk, and two full nodes would
// then wait for each other.
func withShedReleases(m *topology.Map, steps []placement.Step) []placement.Step {
	if len(m.Disks) == 0 || m.Paused {
		return steps
	}
	hasStep := map[int]bool{}
	for _, step := range steps {
		if step.Kind != placement.StepHandOver {
			hasStep[step.Partition] = true
		}
	}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		first := slices.IndexFunc(p.Diverted, func(d topology.Diversion) bool { return isReplaced(m, p, d) })
		if first >= 0 && !hasStep[i] {
			steps = append(steps, placement.Step{Partition: i, Kind: placement.StepRelease, Node: p.Diverted[first].From})
		}
	}
	return steps
}

// isReplaced reports whether the partition can do without the old replica of a diversion.
func isReplaced(m *topology.Map, p *topology.Partition, d topology.Diversion) bool {
	old, isMember := m.CurrentMember(p, d.From)
	if !isMember || !m.Present(old) || old.Node == p.Primary {
		return false
	}
	if p.IsInSync(old) && topology.LiveInSync(m, p) <= m.Config.MinInSync {
		return false
	}
	return hasInSyncReplica(m, p, d.To) && m.Node(d.To).Alive
}
