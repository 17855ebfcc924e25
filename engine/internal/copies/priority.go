package copies

import "github.com/skshohagmiah/clusterkit"

// hasPriority reports whether writes to a partition wait for the copy to a node. Only as many learners
// as MinInSync needs have priority, the oldest first. For example, one of three replicas is left, and
// two are copied from it. If they shared the rate, writes would resume after twice the time.
func hasPriority(m *clusterkit.Map, partition uint32, node string) bool {
	if m == nil {
		return false
	}
	p := &m.Partitions[partition]
	needed := m.Config.MinInSync - Complete(m, p)
	for _, member := range p.Members {
		if needed <= 0 {
			break
		}
		if p.IsInSync(member) || !m.Present(member) {
			continue
		}
		if member.Node == node {
			return true
		}
		needed--
	}
	return false
}
