// Package protocol numbers the formats and protocols of this module, all together. The
// replicated map records which version a cluster uses, and clusterkit/DESIGN.md says how a
// cluster gets from one version to the next.
//
// To change what a node writes, on its disk or for other nodes:
//
//   - Raise [Latest], unless it is already higher than that of the last release. Leave
//     [OldestData] as it is.
//   - Raise [OldestPeer] only to delete the code for older programs, and never beyond the version
//     of the last release. A cluster of that release must upgrade node by node.
//   - Write the new format only when the cluster uses the new version: see Protocol of
//     clusterkit's Map. Before that, nodes may run the old program, or return to it.
//   - Keep the decoder of every format that a release has stored, and the effect of every
//     Raft command. A disk or a backup can contain them for years. Only the code that talks
//     to programs before [OldestPeer] can go.
//   - Run "go test ./test/golden", which opens the data of every release, and "make compat",
//     which upgrades the last release node by node.
package protocol

import "fmt"

// Latest is the latest version that this program knows.
const Latest = 7

// OldestPeer is the oldest version in which this program serves requests and replicates. A
// cluster with an older one needs a stop of all nodes, and then skips to [Latest].
const OldestPeer = 6

// OldestData is the oldest version whose data this program opens. It never rises, because the
// data of every release must open in every later one.
const OldestData = 0

// The features of versions after [OldestPeer]. A node uses one only when its cluster uses that version.
const (
	// OrderedCuts is the first version in which the cut of a backup also orders single writes, and in
	// which a user can read the changes of only some keys. Nothing of that is stored.
	OrderedCuts = 7
	// LockHolders is the first version that stores a record of the holder beside each lock.
	LockHolders = 7
	// DefaultMinInSync is the first version whose map records whether the MinInSync of a library
	// application follows the default.
	DefaultMinInSync = 7
	// EvacuatingNodes is the first version in which a stopping node can have its last replicas copied
	// although its store is not volatile.
	EvacuatingNodes = 7
	// LocalReads is the first version in which the followers of a DB serve reads. Its primaries also read
	// many keys in one request, serve reads on the shared connection, and reserve versions for updates.
	LocalReads = 7
	// BacklogCredits is the first version in which a learner limits the rate at which it catches up from the log.
	BacklogCredits = 7
)

// Check returns an error if a program that knows the versions from oldest to latest cannot
// run in a cluster that uses the given one.
func Check(cluster, oldest, latest int) error {
	switch {
	case cluster > latest:
		return fmt.Errorf("the cluster uses protocol version %d, and this program knows only versions up to %d: start the newer program that the other nodes run", cluster, latest)
	case cluster < oldest:
		return fmt.Errorf("the cluster uses protocol version %d, and this program needs at least version %d: "+
			"stop all nodes and start this program on each, or first upgrade all nodes to a release in between", cluster, oldest)
	default:
		return nil
	}
}

// CheckData returns an error if this program cannot open what a cluster with the given
// version has stored.
func CheckData(version int) error { return Check(version, OldestData, Latest) }
