package clusterkit

import (
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
)

// Fork turns a copy of a node's data directory into a node of a new cluster, and returns
// the UUID of that cluster. The new cluster has all the data and can run beside the
// original. Never call Fork on the original directory: it cannot be undone.
//
// Copy the directories of all nodes, and call Fork on each with the same name, such as
// "staging". The name determines the UUID, so the calls can be on different machines. The
// nodes keep their IDs and forget all addresses: start them with a JoinAddr that names
// the other copies.
//
// Also fork the directories after you restore all of them from snapshots, with a new name each
// time. The epochs of a fork begin [EpochMargin] higher, so fencing tokens are not reissued.
//
// If Fork is interrupted, the node refuses to start until the call is repeated. A
// repetition after a success changes nothing. The errors match [ErrOptions] or
// [ErrDataDir], for example if a process uses the directory.
func Fork(dataDir, name string) (clusterUUID string, err error) { return control.Fork(dataDir, name) }

// ForkWith is [Fork] with options.
func ForkWith(dataDir string, o ForkOptions) (Forked, error) { return control.ForkWith(dataDir, o) }

// PlanRecovery returns what [Recover] would do with the same arguments, and changes nothing.
func PlanRecovery(dataDir string, survivors ...string) (*Recovery, error) {
	return control.PlanRecovery(dataDir, survivors...)
}

// Recover makes a new cluster of the nodes that are left after a majority was lost for good.
// Call it on the data directory of each survivor while that node is stopped, and then start
// the nodes as before. It cannot be undone, so read the result of [PlanRecovery] first.
//
// survivors are the IDs of all surviving nodes, the same in each call. Without them, this
// node is the only one. The new cluster begins when all survivors have started, and continues
// from the newest of their maps. New nodes join it with empty directories.
//
// The cluster gets a new UUID, so it refuses the lost nodes. These must never start with their
// old directories, because they could form the old cluster again. All epochs rise by at least
// [EpochMargin]. A partition with fewer than MinInSync copies is [Partition.Recovered]:
// package kvstore serves its reads, and rejects its writes.
//
// If Recover is interrupted, the node refuses to start until the call is repeated. A repetition
// after a success changes nothing, until the node has run again. The errors match [ErrOptions]
// or [ErrDataDir], for example if the node is running.
func Recover(dataDir string, survivors ...string) (*Recovery, error) {
	return control.Recover(dataDir, survivors...)
}

type (
	// ForkOptions are the arguments of [ForkWith]: the Name of the fork, and EpochsAbove, the highest
	// epoch that other systems may have seen.
	ForkOptions = control.ForkOptions
	// Forked is the result of [ForkWith].
	Forked = control.Forked
)

// EpochMargin is how far the epochs of a recovered or restored cluster begin above the highest
// known epoch of the old one.
const EpochMargin = control.EpochMargin

type (
	// Recovery is the report of [Recover] and [PlanRecovery].
	Recovery = control.Recovery
	// RecoveredPartition says what is left of a partition.
	RecoveredPartition = control.RecoveredPartition
	// Loss says whether a recovered partition may lack acknowledged writes.
	Loss = control.Loss
)

// The values of [Loss]. Package control explains each.
const (
	LossNone     = control.LossNone
	LossPossible = control.LossPossible
	LossLikely   = control.LossLikely
	LossTotal    = control.LossTotal
)
