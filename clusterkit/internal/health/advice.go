package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// The AdviseOn functions find weaknesses in the layout of a cluster, and word each as a warning with its
// fix. The warnings depend only on the map and the voters, so all nodes give the same ones.

// zonesOf counts the nodes by zone.
func zonesOf(nodes []topology.Node) voters.Zones {
	zones := voters.Zones{}
	for _, n := range nodes {
		zones[n.Zone]++
	}
	return zones
}

// hasZones reports whether the cluster has more than one zone. With one, the operator expects no
// protection from its loss.
func hasZones(m *topology.Map) bool { return len(zonesOf(m.Nodes)) > 1 }

func sortedNames(zones voters.Zones) []string { return slices.Sorted(maps.Keys(zones)) }

// nodesWhere returns the selected nodes.
func nodesWhere(nodes []topology.Node, selected func(topology.Node) bool) []topology.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n topology.Node) bool { return !selected(n) })
}

// zoneName names a zone in a sentence.
func zoneName(zone string) string {
	if zone == "" {
		return "the unnamed zone"
	}
	return fmt.Sprintf("zone %q", zone)
}

// nodeNames names the first few nodes, and counts the others.
func nodeNames(nodes []topology.Node) string {
	const named = 3
	var ids []string
	for _, n := range nodes[:min(named, len(nodes))] {
		ids = append(ids, n.ID)
	}
	if len(nodes) > named {
		return fmt.Sprintf("%s and %d more", strings.Join(ids, ", "), len(nodes)-named)
	}
	return strings.Join(ids, ", ")
}

// restart is the fix for nodes that are down.
func restart(nodes []topology.Node) string {
	return "start or replace " + nodeNames(nodes)
}
