package clusterkit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Warnings returns the problems of [Options.GetCertificate], each with its fix. Once the node has
// joined, it also returns the options that do not fit the cluster, signs that the node has
// created a second cluster, a disk that hangs, hooks that keep failing or hold up copies, and
// replicas on which its writes fail.
func (ck *ClusterKit) Warnings() []string {
	return slices.Concat(ck.membershipWarnings(), ck.dnsWarnings(), ck.diskWarnings(), ck.storageWarnings(), ck.hooks.Warnings(), ck.failures.Warnings(ck.Map()), ck.certificates.Report().Warnings())
}

func (ck *ClusterKit) membershipWarnings() []string {
	m := ck.Map()
	if m == nil || !ck.joined(m) {
		return nil
	}
	warnings := ck.opts.warnings(m)
	switch sought := ck.net.streams.SoughtByAnotherCluster(); {
	case m.RecoveredFrom != "" && (sought || ck.net.streams.ClaimedByAnotherCluster()):
		warnings = append(warnings, "another cluster expects this node at this address, so a node that was lost before the recovery has probably restarted: "+
			"stop that node, because it could re-form the old cluster with other lost nodes (split brain)")
	case sought:
		warnings = append(warnings, "another cluster expects this node at this address, so the node has probably lost its disk and created a second cluster: "+
			"export any data written since then, and restart the node with an empty DataDir, its NodeID, and the other nodes in JoinAddr")
	}
	return warnings
}

// HandleWarnings sets the source of this node's warnings in GET /health/detailed. The default is
// [ClusterKit.Warnings], and [ClusterKit.ClusterWarnings] always follow. The source is called
// concurrently, and must not block. Package replicated calls HandleWarnings for its applications.
func (ck *ClusterKit) HandleWarnings(source func() []string) { ck.warningSource.Store(&source) }

func (ck *ClusterKit) healthWarnings() []string {
	own := ck.Warnings
	if source := ck.warningSource.Load(); source != nil && *source != nil {
		own = *source
	}
	return slices.Concat(own(), ck.ClusterWarnings())
}

func (s *settings) warnings(m *Map) (warnings []string) {
	config := cmp.Or(s.Config, new(Config))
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
	if s.Grow && len(s.joinAddrs) == 0 && len(m.Nodes) > 1 {
		warning := fmt.Sprintf("this node would create a second cluster if it lost its disk: add NodeID=%s JoinAddr=%s to its settings", s.NodeID, joinAddrFor(m, s.NodeID))
		if s.Token != "" {
			warning += ", and keep the Token there too"
		}
		warnings = append(warnings, warning)
	}
	return warnings
}

// joinAddrFor returns the addresses of a few other nodes.
func joinAddrFor(m *Map, nodeID string) string {
	const enough = 4
	var addrs []string
	for _, n := range m.Nodes {
		if n.ID != nodeID && len(addrs) < enough {
			addrs = append(addrs, n.IP)
		}
	}
	return strings.Join(addrs, ",")
}
