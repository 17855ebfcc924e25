package control

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/health"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Warnings returns the problems of [Options.GetCertificate], each with its fix.
func (ck *Plane) Warnings() []string {
	return slices.Concat(ck.membershipWarnings(), ck.dialer.Warnings(), ck.health.DiskWarnings(), ck.data.StorageWarnings(), ck.hooks.Warnings(), ck.data.Failures.Warnings(ck.Map()), ck.certificates.Report().Warnings())
}

func (ck *Plane) membershipWarnings() []string {
	m := ck.Map()
	if m == nil || !ck.node.Joined(m) {
		return nil
	}
	return slices.Concat(ck.opts.warnings(m), ck.membership.Warnings(m))
}

// ClusterWarnings returns the problems of the cluster as a whole, each with its fix: cut or slow links, degraded
// nodes, a zone whose loss would stop the cluster or its partitions, too few partitions for the nodes, nodes that
// lack disk space, and paused moves.
// For an hour, it also names the partitions that have lost their data with [Options.VolatileStore].
// All nodes find the same ones, so a report on several nodes should ask only one. It does not block.
//
// [Plane.Warnings] returns the problems of this node.
func (ck *Plane) ClusterWarnings() []string {
	return slices.Concat(ck.health.ClusterWarnings(), ck.layoutWarnings(), ck.data.Losses.Warnings())
}

// layoutWarnings returns nothing until this node has joined, because its map may be outdated.
func (ck *Plane) layoutWarnings() []string {
	m := ck.Map()
	if m == nil || !ck.node.Joined(m) {
		return nil
	}
	return slices.Concat(
		health.AdviseOnVotes(m, voters.NodeIDs(m, ck.node.AddressBook.Servers())),
		health.AdviseOnCopies(m),
		health.AdviseOnPartitions(m),
		health.AdviseOnSpace(m),
		health.AdviseOnPause(m),
	)
}

// CheckMajority returns an error while this node has no lease and reaches no majority of the voters.
func (ck *Plane) CheckMajority() error { return ck.membership.CheckMajority() }

// HandleWarnings sets the source of this node's warnings in GET /health/detailed. The default is
// [Plane.Warnings], and [Plane.ClusterWarnings] always follow. The source is called
// concurrently, and must not block. Package kvstore calls HandleWarnings to add those of the store.
func (ck *Plane) HandleWarnings(source func() []string) { ck.warningSource.Store(&source) }

func (ck *Plane) healthWarnings() []string {
	own := ck.Warnings
	if source := ck.warningSource.Load(); source != nil && *source != nil {
		own = *source
	}
	return slices.Concat(own(), ck.ClusterWarnings())
}

func (s *settings) warnings(m *topology.Map) (warnings []string) {
	config := cmp.Or(s.Config, new(topology.Config))
	for _, o := range []struct {
		field, method string
		set, used     int
	}{
		{"Config.ReplicationFactor", "SetReplicationFactor", config.ReplicationFactor, m.Config.ReplicationFactor},
		{"Config.MinInSync", "SetMinInSync", config.MinInSync, cmp.Or(m.Config.PendingMinInSync, m.Config.MinInSync)},
		{"Weight", "SetWeight", s.Weight, m.Node(s.NodeID).Weight},
	} {
		if o.set != 0 && o.set != o.used {
			warnings = append(warnings, fmt.Sprintf("%s=%d is ignored, because the cluster has recorded %d: remove the setting, or change the cluster with %s", o.field, o.set, o.used, o.method))
		}
	}
	if set, used := config.LeaseDuration, m.Config.LeaseDuration; set != 0 && set != used {
		warnings = append(warnings, fmt.Sprintf("Config.LeaseDuration=%s is ignored, because the cluster has recorded %s: remove the setting. The lease duration is fixed when the cluster is created", set, used))
	}
	return warnings
}
