package state

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// CopyOn returns the copy on this store of the node, and whether there is one.
func CopyOn(p *topology.Partition, nodeID, store string) (topology.Member, bool) {
	for _, c := range p.Members {
		if c.Node == nodeID && c.Store == store {
			return c, true
		}
	}
	return topology.Member{}, false
}

// IsAssigned reports whether the partition has had its first assignment.
func IsAssigned(p *topology.Partition) bool { return len(p.Members) > 0 }

// HasInSync reports whether the node's copy on that store is in sync.
func HasInSync(p *topology.Partition, nodeID, store string) bool {
	c, ok := CopyOn(p, nodeID, store)
	return ok && p.IsInSync(c)
}

// SameNodes reports whether the nodes of two maps are certainly the same.
func SameNodes(a, b *topology.Map) bool {
	return len(a.Nodes) == len(b.Nodes) && (len(a.Nodes) == 0 || &a.Nodes[0] == &b.Nodes[0])
}

// CopiesOn counts the copies on the node.
func CopiesOn(m *topology.Map, nodeID string) int {
	count := 0
	for i := range m.Partitions {
		if _, ok := m.Partitions[i].MemberOf(nodeID); ok {
			count++
		}
	}
	return count
}

// PartitionByID returns the partition of that ID.
func PartitionByID(m *topology.Map, id string) (*topology.Partition, error) {
	for i := range m.Partitions {
		if p := &m.Partitions[i]; p.ID == id {
			return p, nil
		}
	}
	return nil, fmt.Errorf("%w: %q: use %s to %s", fault.ErrNoPartition, id, m.Partitions[0].ID, m.Partitions[len(m.Partitions)-1].ID)
}

// ReplicasOf returns the nodes besides the primary that must receive each write.
func ReplicasOf(m *topology.Map, p *topology.Partition) []topology.Node {
	var nodes []topology.Node
	for _, c := range p.Members {
		if m.Present(c) && c.Node != p.Primary {
			nodes = append(nodes, *m.Node(c.Node))
		}
	}
	return nodes
}

// CheckMinInSync returns an error if the partition has too few in-sync replicas to accept a write.
func CheckMinInSync(m *topology.Map, p *topology.Partition) error {
	if inSync := topology.LiveInSync(m, p); inSync < m.Config.MinInSync {
		return fmt.Errorf("%s needs %d in-sync replicas, and has %d: start the missing nodes, or lower MinInSync", p.ID, m.Config.MinInSync, inSync)
	}
	return nil
}
