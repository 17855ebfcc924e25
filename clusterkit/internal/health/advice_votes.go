package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// zonesForVotes is the smallest number of zones in which a majority survives the loss of any one.
const zonesForVotes = 3

// AdviseOnVotes warns if the loss of one zone would leave Raft without a majority. voterIDs are the IDs of
// the nodes that vote. A voter that is down counts, so that a restart causes no warning.
func AdviseOnVotes(m *topology.Map, voterIDs []string) []string {
	if !hasZones(m) {
		return nil
	}
	voting := nodesWhere(m.Nodes, func(n topology.Node) bool { return slices.Contains(voterIDs, n.ID) })
	votes := zonesOf(voting)
	var critical []string
	for _, zone := range sortedNames(votes) {
		if 2*votes[zone] >= len(voting) {
			critical = append(critical, fmt.Sprintf("%s (%d of the %d Raft voters)", zoneName(zone), votes[zone], len(voting)))
		}
	}
	if len(critical) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("losing %s would cause quorum loss: %s", strings.Join(critical, " or "), fixForVotes(m, len(voting)))}
}

func fixForVotes(m *topology.Map, voterCount int) string {
	// Five voters stay five. Fewer can become three.
	votes := zonesForVotes
	if voterCount >= voters.Max {
		votes = voters.Max
	}
	staying := nodesWhere(m.Nodes, func(n topology.Node) bool { return !n.Draining }) // the others get no votes
	all := zonesOf(staying)
	up := zonesOf(nodesWhere(staying, func(n topology.Node) bool { return n.Alive }))
	missing := votes - all.Seats(votes)
	switch {
	case len(all) < zonesForVotes && missing > 1:
		return fmt.Sprintf("add %d nodes in a third zone", missing)
	case len(all) < zonesForVotes:
		return "add a node in a third zone"
	case missing > 0:
		return "add a node in " + strings.Join(singleNodeZones(all), " or ")
	case up.Seats(votes) < votes:
		return restart(nodesWhere(staying, func(n topology.Node) bool { return !n.Alive }))
	default:
		return "wait a few seconds for the Raft leader to reassign voters"
	}
}

func singleNodeZones(zones voters.Zones) (names []string) {
	for _, zone := range sortedNames(zones) {
		if zones[zone] == 1 {
			names = append(names, zoneName(zone))
		}
	}
	return names
}
