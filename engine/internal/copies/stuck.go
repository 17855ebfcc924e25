package copies

import (
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit"
)

// stuck returns the copies to this node that are stuck, in the order of their partitions.
func (m *Manager) stuck() []Copy {
	received, _ := m.Status()
	return slices.DeleteFunc(received, func(c Copy) bool { return c.Stuck == "" })
}

// Warnings reports the stuck copies to this node, with the cause of the first.
func (m *Manager) Warnings() []string {
	stuck := m.stuck()
	if len(stuck) == 0 {
		return nil
	}
	return []string{stuckWarning(m.node.Map(), m.self.Node, stuck)}
}

// stuckWarning returns the text of the warning. kvctl and the console recognize it by its first words.
func stuckWarning(m *clusterkit.Map, node string, stuck []Copy) string {
	count := fmt.Sprintf("%d migrations to %s are stuck", len(stuck), node)
	if len(stuck) == 1 {
		count = fmt.Sprintf("1 migration to %s is stuck", node)
	}
	if pending := len(m.PendingCopies()[node]); pending > len(stuck) {
		count += fmt.Sprintf(", of %d pending", pending)
	}
	first := stuck[0]
	return fmt.Sprintf("%s. %s: %s (kvctl migration ls lists all)", count, m.Partitions[first.Partition].ID, first.Stuck)
}
