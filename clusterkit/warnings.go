package clusterkit

import (
	"cmp"
	"fmt"
	"strings"
)

// Warnings returns the options of this node that do not fit its cluster, each with its fix.
// It returns none until the node has joined.
func (ck *ClusterKit) Warnings() []string {
	if m := ck.Map(); m != nil && ck.joined(m) {
		return ck.opts.warnings(m)
	}
	return nil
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
	if s.Grow && len(s.joinAddrs) == 0 && len(m.Nodes) > 1 {
		warnings = append(warnings, fmt.Sprintf("this node would create a second cluster if it lost its disk: from now on, start it with NodeID=%s JoinAddr=%s", s.NodeID, joinAddrFor(m, s.NodeID)))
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
