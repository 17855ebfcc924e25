package compare

import (
	"context"
	"errors"
	"log/slog"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine/copies"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/engine/repair"
	"github.com/skshohagmiah/clusterkit/internal/engine/replication"
	"github.com/skshohagmiah/clusterkit/internal/peer"
)

// ErrForgotten is returned by [Replica].DigestAt for a position that the data are past.
var ErrForgotten = errors.New("the digest at this position is no longer known")

// Options configures a [Comparer]. All fields are required.
type Options struct {
	Node    Node
	Storage Storage
	// Self identifies this node and its disk.
	Self   replication.Peer
	Client *peer.Client
	Logger *slog.Logger
}

// Node is what a [Comparer] needs from its node.
type Node interface {
	// Map returns the latest map. It is not nil once the node has replicas that lead.
	Map() *clusterkit.Map
	// Replica returns this node's replica of a partition, or nil.
	Replica(id uint32) Replica
	// Health returns the health of this node's data of a partition.
	Health(id uint32) repair.Health
	// Judged is called with the result of each comparison of a learner.
	Judged(partition.Verdict)
	// Compared is called when a primary asks for the digest of this node's copy.
	Compared(id uint32)
}

// Replica is this node's copy of one partition.
type Replica interface {
	// ID returns the index of the partition.
	ID() uint32
	// Is reports whether the replica is this member, and is still assigned to the node.
	Is(partition.Member) bool
	// Do runs f on the state machine, and carries out the output. It takes the replica's lock.
	Do(f func(*partition.Replica))
	// DigestAt is the method of the engine's State.
	DigestAt(ctx context.Context, lsn uint64) (copies.Checkpoint, error)
}

// Storage is the part of the engine's Storage that a [Comparer] uses.
type Storage interface {
	Checkpoint(partition uint32) (copies.Checkpoint, bool)
	Damaged(partition uint32) error
	Verify(ctx context.Context, partition uint32) (bytes uint64, err error)
	MarkCorrupt(partition uint32, generation uint64, why string)
}
