package statetest

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Without returns the members except for one.
func Without(members []topology.Member, gone topology.Member) []topology.Member {
	return slices.DeleteFunc(slices.Clone(members), func(c topology.Member) bool { return c == gone })
}
