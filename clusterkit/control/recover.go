package control

import (
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/offline"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// PlanRecovery returns what [Recover] would do with the same arguments, and changes nothing.
func PlanRecovery(dataDir string, survivors ...string) (*topology.Recovery, error) {
	return offline.PlanRecovery(dataDir, survivors...)
}

// Recover makes a new cluster of the nodes that are left after a majority was lost for good.
func Recover(dataDir string, survivors ...string) (*topology.Recovery, error) {
	return offline.Recover(dataDir, survivors...)
}
