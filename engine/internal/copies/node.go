package copies

import (
	"context"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// Node is what copies need from the node that they run on. Methods may be called
// concurrently.
type Node interface {
	// Map returns the latest map, or nil before the node has joined a cluster.
	Map() *clusterkit.Map
	// HoldsLease reports whether the node is in contact with the Raft leader, and has a session.
	HoldsLease() bool
	// Changed returns a channel that is closed when a role or the map changes.
	Changed() <-chan struct{}
	// Replica returns the node's replica of a partition, or nil if it has none. Two results
	// are equal if they are the same replica.
	Replica(partition uint32) Replica
	// PinLog keeps the entries of a partition above lsn in the log until release is called.
	PinLog(partition uint32, lsn uint64) (release func())
	// Fail stops the node, because its disk cannot be trusted.
	Fail(err error)

	// DiskFull reports whether the node with this ID rejects new data for lack of space.
	DiskFull(node string) bool
	// RefusesEntries reports whether this node lacks the space for the data of primaries.
	RefusesEntries() bool
	// DiskSlow reports whether the disk of this node is too slow for the in-sync sets.
	DiskSlow() bool
	// CanDelete reports whether this node has the space to record a deletion.
	CanDelete() bool
}

// Replica is the replica that receives a copy.
type Replica interface {
	// Committed returns the LSN of the last entry that the replica knows to be committed.
	Committed() uint64
	// Behind returns how many committed entries of the primary the replica lacks.
	Behind() uint64
	// AfterApplied calls f when the application has processed everything that was committed
	// before, and before it processes anything that is committed later.
	AfterApplied(f func())
	// Settle waits until the application has processed everything that is committed now,
	// or returns the context's error.
	Settle(ctx context.Context) error
	// SnapshotLoaded is called within AfterApplied, when a snapshot has replaced the data.
	SnapshotLoaded(at partition.Position)
	// SnapshotFailed is called when an attempt to copy a snapshot has failed.
	SnapshotFailed()
}
