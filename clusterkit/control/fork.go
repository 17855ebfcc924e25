package control

import "github.com/skshohagmiah/clusterkit/clusterkit/internal/offline"

// Fork turns a copy of a node's data directory into a node of a new cluster, and returns the UUID of
// that cluster.
func Fork(dataDir, name string) (clusterUUID string, err error) {
	forked, err := ForkWith(dataDir, ForkOptions{Name: name})
	return forked.ClusterUUID, err
}

// ForkOptions are the arguments of [ForkWith]. They must be equal for all nodes of a fork.
type ForkOptions struct {
	// Name names the fork, as in [Fork].
	Name string
	// EpochsAbove is the highest epoch that other systems may have seen. The epochs of the fork
	// begin [EpochMargin] above it. Set it if the margin above the directory's own epochs is used
	// up, for example when you restore the same snapshots a second time.
	EpochsAbove uint64
}

// Forked is the result of [ForkWith].
type Forked struct {
	ClusterUUID string
	// Unchanged is true if the directory already belonged to a fork with these options.
	Unchanged bool
}

// ForkWith is [Fork] with options.
func ForkWith(dataDir string, o ForkOptions) (Forked, error) {
	forked, err := offline.Fork(dataDir, offline.ForkOptions(o))
	return Forked(forked), err
}
