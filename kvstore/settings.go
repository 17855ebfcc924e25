package kvstore

import (
	"cmp"

	"github.com/skshohagmiah/clusterkit/internal/memory"
)

// settingsComponent is the name under which a debug bundle lists the options of the store.
const settingsComponent = "kvstore"

// recordOptions makes the options part of the node's settings in a debug bundle.
func (n *Node) recordOptions(o Options) {
	o.MemoryBudget = cmp.Or(o.MemoryBudget, int64(memory.ReadLimits().SharedBudget()))
	n.ck.Settings().SetFields(settingsComponent, o)
}

// recordOption is like [Node.recordOptions], for one option that has changed.
func (n *Node) recordOption(field string, value any) {
	n.ck.Settings().Set(settingsComponent, field, value)
}
