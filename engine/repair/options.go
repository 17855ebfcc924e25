package repair

import (
	"context"
	"log/slog"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine/internal/copies"
)

// Options configures a [Manager]. All fields are required.
type Options struct {
	// Self is the ID of this node.
	Self    string
	Storage Storage
	Client  *peer.Client
	Logger  *slog.Logger

	// Map returns the latest map. It is not nil once the node calls the manager.
	Map func() *clusterkit.Map
	// Serving returns the epoch in which this node serves a partition as its primary, or 0.
	Serving func(partition uint32) uint64
	// HandOver starts a handover, if this node leads the partition.
	HandOver func(partition uint32, to clusterkit.Member)
	// OnDeletable is called when [Manager.MayDelete] has a new result. It must not block.
	OnDeletable func()
}

// Storage is the part of the engine's Storage that a [Manager] uses.
type Storage interface {
	InPlace
	Checkpoint(partition uint32) (c copies.Checkpoint, ok bool)
	Damaged(partition uint32) error
	Verify(ctx context.Context, partition uint32) (bytes uint64, err error)
	MarkCorrupt(partition uint32, generation uint64, why string)
}

// InPlace is the part of a storage that repairs a replica without rebuilding it.
type InPlace interface {
	// Health returns the health of a partition's data. Absent data are intact.
	Health(partition uint32) Health
	// Repair tries once to repair a partition from the sources. Health then shows the result.
	Repair(ctx context.Context, partition uint32, sources []*Source) error
	// AcceptLoss is like Repair, but gives up what the sources cannot restore.
	AcceptLoss(ctx context.Context, partition uint32, sources []*Source) error
	// LossAdvice tells an operator how to cause [Manager.AcceptLoss].
	LossAdvice(partition uint32) string
	// ServeRepair responds to [Source.Read] of another node. It must call progress during long work,
	// from the same goroutine.
	ServeRepair(ctx context.Context, request []byte, progress func()) (response []byte, err error)
}
