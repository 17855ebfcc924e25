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
//   - Run "make compat". It opens the data of every release.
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

// MinInSyncChanges is the first version in which the MinInSync of a cluster can change.
const MinInSyncChanges = 2

// EpochRaises is the first version in which an operator can raise the epochs of all partitions.
const EpochRaises = 2

// BinaryConns is the first version whose programs accept requests on binary connections. Nothing
// of that is stored, so a node uses it as soon as the program of the other node knows this version.
const BinaryConns = 2

// LockQueues is the first version whose primaries keep the queues of locks. Like [BinaryConns], it
// depends only on the program of the other node.
const LockQueues = 2

// Ranges is the first version whose programs read the keys of their partitions in order for other
// nodes. Like [BinaryConns], it depends only on the program of the other node.
const Ranges = 2

// Feeds is the first version whose programs send the changes for many watched prefixes in one
// answer. Like [BinaryConns], it depends only on the program of the other node.
const Feeds = 2

// Outcomes is the first version in which package replicated logs each command with its outcome.
const Outcomes = 2

// Recovery is the first version whose map can record a recovery after a lost majority.
const Recovery = 2

// SlowDisks is the first version in which all primaries do without nodes whose disks are slow.
const SlowDisks = 2

// Transactions is the first version whose logs have intents, decisions, and writes with a version
// of their own.
const Transactions = 2

// Databases is the first version with databases other than 0, and with rights that name them.
const Databases = 2

// Groups is the first version in which a transaction can have several intents in one partition,
// and a WATCH can reserve its keys.
const Groups = 3

// Collections is the first version whose values have a type. Its primaries also remember the answers
// to other commands than operations.
const Collections = 3

// LockBids is the first version whose primaries take a lock for another node. Like [BinaryConns], it
// depends only on the program of the other node.
const LockBids = 3

// LibraryWrites is the first version whose programs replicate and verify the items of an application.
// Like [BinaryConns], it depends only on the program of the other node.
const LibraryWrites = 5

// Evacuations is the first version that refuses to rebuild a replica while all other in-sync replicas are
// in the memory of stopping nodes.
const Evacuations = 5

// DebugReports is the first version whose programs report their settings, map and goroutines. Like
// [BinaryConns], it depends only on the program of the other node.
const DebugReports = 6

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
