package repair

import (
	"context"
	"errors"
	"log/slog"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine/internal/copies"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

// ErrForgotten is returned by [ComparedReplica].DigestAt for a position that the data are past.
var ErrForgotten = errors.New("the digest at this position is no longer known")

// CompareOptions configures a [Comparer]. All fields are required.
type CompareOptions struct {
	Node    ComparingNode
	Storage ComparedStorage
	// Self identifies this node and its disk.
	Self   replication.Peer
	Client *peer.Client
	Logger *slog.Logger
}

// ComparingNode is what a [Comparer] needs from its node.
type ComparingNode interface {
	// Map returns the latest map. It is not nil once the node has replicas that lead.
	Map() *clusterkit.Map
	// Replica returns this node's replica of a partition, or nil.
	Replica(id uint32) ComparedReplica
	// Health returns the health of this node's data of a partition.
	Health(id uint32) Health
	// Judged is called with the result of each comparison of a learner.
	Judged(partition.Verdict)
	// Compared is called when a primary asks for the digest of this node's copy.
	Compared(id uint32)
}

// ComparedReplica is this node's copy of one partition.
type ComparedReplica interface {
	// ID returns the index of the partition.
	ID() uint32
	// Is reports whether the replica is this member, and is still assigned to the node.
	Is(partition.Member) bool
	// Do runs f on the state machine, and carries out the output. It takes the replica's lock.
	Do(f func(*partition.Replica))
	// DigestAt is the method of the engine's State.
	DigestAt(ctx context.Context, lsn uint64) (copies.Checkpoint, error)
}

// ComparedStorage is the part of the engine's Storage that a [Comparer] uses.
type ComparedStorage interface {
	Checkpoint(partition uint32) (copies.Checkpoint, bool)
	Damaged(partition uint32) error
	Verify(ctx context.Context, partition uint32) (bytes uint64, err error)
	MarkCorrupt(partition uint32, generation uint64, why string)
}
