package state

import (
	"cmp"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Pause pauses or resumes the moves of copies.
type Pause struct {
	Paused bool `json:"paused"`
}

func (Pause) kind() commandKind { return kindPause }

func (c Pause) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	if m == nil {
		return m, refuse(fault.CodeNoCluster, "")
	}
	e := newEdit(m)
	e.pause(c.Paused)
	return e.result(), Result{}
}

// CancelMoves pauses all moves and cancels those of some partitions. Complete copies
// stay and become the plan. Copies in progress are given up.
type CancelMoves struct {
	// Partitions are the indexes; empty means all.
	Partitions []int `json:"partitions,omitempty"`
}

func (CancelMoves) kind() commandKind { return kindCancel }

func (c CancelMoves) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	if m == nil {
		return m, refuse(fault.CodeNoCluster, "")
	}
	for _, i := range c.Partitions {
		if i < 0 || i >= len(m.Partitions) {
			return m, refuse(fault.CodeNoPartition, "%d: use 0 to %d", i, len(m.Partitions)-1)
		}
	}
	e := newEdit(m)
	e.pause(true)
	for i := range m.Partitions {
		if len(c.Partitions) == 0 || slices.Contains(c.Partitions, i) {
			e.cancelMoves(i)
		}
	}
	return e.result(), Result{}
}

// cancelMoves makes the complete copies the new plan, up to the replication factor. It
// prefers those that were already planned. It releases copies that are neither complete
// nor in the new plan.
func (e *edit) cancelMoves(i int) {
	p := &e.partitions[i]
	if !IsAssigned(p) || p.Primary == "" || topology.Settled(e.base, p) {
		return
	}
	replicas := e.base.Config.ReplicationFactor
	keep := []string{p.Primary}
	add := func(id string) {
		if len(keep) < replicas && !slices.Contains(keep, id) {
			keep = append(keep, id)
		}
	}
	for _, id := range p.Desired {
		if c, ok := p.MemberOf(id); ok && p.IsInSync(c) {
			add(id)
		}
	}
	for _, c := range p.InSync {
		add(c.Node)
	}
	// With fewer complete copies than wanted, the others go on.
	for _, id := range p.Desired {
		add(id)
	}
	var members []topology.Member
	for _, c := range p.Members {
		if p.IsInSync(c) || slices.Contains(keep, c.Node) {
			members = append(members, c)
		}
	}
	if slices.Equal(keep, p.Desired) && len(members) == len(p.Members) {
		return
	}
	p = e.partition(i)
	setPlan(p, keep, p.Diverted)
	if len(members) < len(p.Members) {
		touch(p, "move cancelled")
		p.Members = members
	}
}

// RaiseProtocol raises the protocol version of the cluster by one. The old program must be
// able to decode this command, because it stops a node that has returned to that program.
type RaiseProtocol struct {
	Protocol int `json:"protocol"`
}

func (RaiseProtocol) kind() commandKind { return kindRaiseProtocol }

func (c RaiseProtocol) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	switch {
	case m == nil:
		return m, refuse(fault.CodeNoCluster, "")
	case c.Protocol != m.Protocol+1 || !CanRaiseProtocol(m):
		return m, refuse(fault.CodeStale, "the cluster uses protocol version %d, and a node is down or does not know version %d", m.Protocol, c.Protocol)
	}
	e := newEdit(m)
	e.setProtocol(c.Protocol)
	return e.result(), Result{}
}

// CanRaiseProtocol reports whether all nodes are up and know the next protocol version. A
// node that is down or about to stop may return with the old program.
func CanRaiseProtocol(m *topology.Map) bool {
	for _, n := range m.Nodes {
		if !n.Alive || n.Stopping || n.Protocol <= m.Protocol {
			return false
		}
	}
	return len(m.Nodes) > 0
}

// Bounds of the metadata.
const (
	maxMetadataEntries = 256
	maxMetadataKey     = 128
	maxMetadataValue   = 4 << 10
)

// SetMetadata sets or deletes one entry of the application's metadata.
type SetMetadata struct {
	Key    string `json:"key"`
	Value  string `json:"value,omitempty"`
	Delete bool   `json:"delete,omitempty"`
	// Before, if set, is the value that the entry must have, or "" if it must not exist.
	Before *string `json:"before,omitempty"`
	// MaxEntries replaces maxMetadataEntries in commands that were converted from release d6d9e75,
	// and for the entries of a DB.
	MaxEntries int `json:"max_entries,omitempty"`
}

func (SetMetadata) kind() commandKind { return kindMetadata }

func (c SetMetadata) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	old, exists := "", false
	if m != nil {
		old, exists = m.Metadata[c.Key]
	}
	switch {
	case m == nil:
		return m, refuse(fault.CodeNoCluster, "")
	case c.Key == "" || len(c.Key) > maxMetadataKey:
		return m, refuse(fault.CodeBadRequest, "a metadata key must have 1 to %d bytes, not %d", maxMetadataKey, len(c.Key))
	case len(c.Value) > maxMetadataValue:
		return m, refuse(fault.CodeBadRequest, "a metadata value can have at most %d bytes, not %d: store the data elsewhere and its address here", maxMetadataValue, len(c.Value))
	case c.Before != nil && *c.Before != old:
		return m, refuse(fault.CodeStale, "the metadata entry %q has changed in the meantime", c.Key)
	case c.Delete && !exists, !c.Delete && exists && old == c.Value:
		return m, Result{}
	case !c.Delete && !exists && len(m.Metadata) >= cmp.Or(c.MaxEntries, maxMetadataEntries):
		return m, refuse(fault.CodeRefusedChange, "there are already %d metadata entries, the maximum: delete one first", len(m.Metadata))
	}
	metadata := maps.Clone(m.Metadata)
	if metadata == nil {
		metadata = make(map[string]string)
	}
	if c.Delete {
		delete(metadata, c.Key)
	} else {
		metadata[c.Key] = c.Value
	}
	e := newEdit(m)
	e.setMetadata(metadata)
	return e.result(), Result{}
}
