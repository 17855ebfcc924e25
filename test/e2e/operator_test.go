package e2e

import "github.com/skshohagmiah/clusterkit/kvstore/client"

// copiesOf returns the partitions on each node.
func copiesOf(s *client.Status) map[string][]string {
	copies := make(map[string][]string)
	for _, n := range s.Nodes {
		copies[n.ID] = nil
	}
	for _, p := range s.Partitions {
		for _, m := range p.Members {
			copies[m.Node] = append(copies[m.Node], p.ID)
		}
	}
	return copies
}
