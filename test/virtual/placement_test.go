package virtual

import (
	"testing"

	"github.com/skshohagmiah/clusterkit"
)

func TestARenumberedReplicaIsNotTakenForADiscardedOne(t *testing.T) {
	// The second branch stands for several, of which only the last has kept its version.
	branches := []clusterkit.Branch{{Version: 1000}, {Version: 2002, Merged: true}, {Version: 3000}}
	was := clusterkit.Member{Node: "node-1", Store: "disk", Incarnation: 1}
	for incarnation, want := range map[uint64]bool{
		2:    false,
		1000: true,
		2000: true,
		2002: true,
		2003: false,
		3000: true,
		3001: false,
	} {
		now := clusterkit.Member{Node: was.Node, Store: was.Store, Incarnation: incarnation}
		p := &clusterkit.Partition{Members: []clusterkit.Member{now}, Branches: branches}
		if got := wasRenumbered(p, was); got != want {
			t.Errorf("incarnation %d: wasRenumbered = %v, want %v", incarnation, got, want)
		}
	}
}
