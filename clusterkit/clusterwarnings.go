package clusterkit

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/advice"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
)

// ClusterWarnings returns the problems of the cluster as a whole, each with its fix: cut or slow links, degraded
// nodes, a zone whose loss would stop the cluster or its partitions, too few partitions for the nodes, nodes that
// lack disk space, and paused moves.
// For an hour, it also names the partitions that have lost their data with [Options.VolatileStore].
// All nodes find the same ones, so a report on several nodes should ask only one. It does not block.
//
// [ClusterKit.Warnings] returns the problems of this node.
func (ck *ClusterKit) ClusterWarnings() []string {
	return slices.Concat(ck.links.State().Warnings(), ck.degradedWarnings(), ck.layoutWarnings(), ck.losses.Warnings())
}

// layoutWarnings returns nothing until this node has joined, because its map may be outdated.
func (ck *ClusterKit) layoutWarnings() []string {
	m := ck.Map()
	if m == nil || !ck.joined(m) {
		return nil
	}
	return slices.Concat(
		advice.Votes(m, voters.NodeIDs(m, ck.addressBook.Servers())),
		advice.Copies(m),
		advice.Partitions(m),
		advice.Space(m),
		advice.Pause(m),
	)
}
