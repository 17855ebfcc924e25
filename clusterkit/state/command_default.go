package state

import (
	"fmt"

	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// DefaultMinInSync returns the default of Config.MinInSync.
func DefaultMinInSync(replicationFactor int) int { return min(2, replicationFactor) }

// ResolveMinInSync decides whether a cluster without ManagedReplication gets the default MinInSync. Such a
// cluster begins with 1, because MinInSync means nothing to an application that replicates by itself.
// A node proposes the command when the library is about to replicate its writes.
type ResolveMinInSync struct {
	// KeepOne is set by a node that knows that 1 was chosen. It undoes the command of another node.
	KeepOne bool `json:"keep_one,omitempty"`
}

func (ResolveMinInSync) kind() commandKind { return kindResolveMinInSync }

// CheckProtocol implements [Versioned].
func (ResolveMinInSync) CheckProtocol(m *topology.Map) error {
	if m.Protocol < protocol.DefaultMinInSync {
		return fmt.Errorf("%w: the cluster uses protocol version %d, in which min-in-sync has no default: upgrade and start all nodes first", fault.ErrRefused, m.Protocol)
	}
	return nil
}

// IsDue reports whether the command can be proposed, and would change the map.
func (c ResolveMinInSync) IsDue(m *topology.Map) bool {
	return m != nil && m.Protocol >= protocol.DefaultMinInSync &&
		(m.MinInSyncOrigin == "" || c.KeepOne && m.MinInSyncOrigin == topology.OriginDefault)
}

func (c ResolveMinInSync) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	if m == nil {
		return m, refuse(fault.CodeNoCluster, "")
	}
	e := newEdit(m)
	switch {
	case !c.IsDue(m):
	case m.MinInSyncOrigin == "" && max(m.Config.MinInSync, m.Config.PendingMinInSync) > 1:
		e.setMinInSyncOrigin(topology.OriginChosen)
	case c.KeepOne:
		e.setMinInSyncOrigin(topology.OriginChosen)
		e.setConfig(wantInSync(m.Config, 1))
	default:
		e.setMinInSyncOrigin(topology.OriginDefault)
		e.setConfig(withDefaultMinInSync(m))
	}
	return e.result(), Result{}
}

// withDefaultMinInSync leaves the rise pending only while a partition still waits for its second replica.
// A replica whose node is down counts, or its outage would allow writes to one disk.
func withDefaultMinInSync(m *topology.Map) topology.Config {
	config := m.Config
	wanted := DefaultMinInSync(config.ReplicationFactor)
	isGrowing := func(p topology.Partition) bool {
		hasOutage := slices.ContainsFunc(p.Members, func(c topology.Member) bool { return !m.Present(c) })
		return len(p.Members) < wanted || len(p.InSync) < wanted && !hasOutage
	}
	if slices.ContainsFunc(m.Partitions, isGrowing) {
		return wantInSync(config, wanted)
	}
	config.MinInSync = wanted
	return config
}

func (e *edit) setMinInSyncOrigin(origin topology.Origin) {
	if origin != e.base.MinInSyncOrigin {
		e.rest = append(e.rest, func(m *topology.Map) { m.MinInSyncOrigin = origin })
	}
}
