package engine

import (
	"context"
	"errors"

	"github.com/skshohagmiah/clusterkit/engine/internal/copies"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/repair"
)

// Storage is what an application provides to the engine: it keeps the state of
// each partition of this node. The engine orders the entries, brings them to
// all replicas, and copies partitions. It never interprets an entry.
//
// Errors wrap [ErrNotFound], [ErrCorrupt], [ErrNoSpace] or [ErrFailed] where
// these apply. Methods may be called concurrently, and with different
// partitions independently.
type Storage interface {
	// Storage gives and takes snapshots, and reports checkpoints and free space.
	copies.Storage
	// InPlace repairs corrupt data from the other replicas.
	repair.InPlace

	// Attach returns the application's side of a new replica.
	Attach(r *Replica) State

	// Checkpoints returns the checkpoints of all partitions that have data.
	Checkpoints() map[uint32]Checkpoint
	// Damaged returns why the data of a partition must not be trusted, or nil.
	// DamagedPartitions returns that for all damaged partitions. Data whose
	// checkpoint cannot be read are damaged, too.
	Damaged(partition uint32) error
	DamagedPartitions() map[uint32]error
	// Footprint estimates the disk space that the data take. known is false if it cannot yet.
	Footprint() (f Footprint, known bool)
	// Drop deletes the data of a partition and its unfinished load.
	Drop(partition uint32) error
	// Verify reads all data of a partition from disk, and returns how many
	// bytes that were. The error is ErrCorrupt if they are damaged.
	Verify(ctx context.Context, partition uint32) (bytes uint64, err error)

	// Check returns an error for an entry that no correct primary sends. It
	// wraps [ErrTooLarge] if the entry is only too large.
	Check(entry []byte) error
	// Busy reports whether the application is behind with committed entries.
	// Then the engine takes no new ones, and [Open] waits for [State.AfterApplied].
	Busy() bool
}

// State is the application's side of one replica. Logged, Commit and Deposed are called
// with the replica locked. They must not block, nor call the replica.
type State interface {
	// Logged receives entries that have entered the log and are not known to be committed,
	// before the replica acknowledges them. They replace any earlier ones from their first
	// LSN on. Follower reads need them: see [Replica.Current].
	Logged(entries []partition.Entry)
	// Commit receives committed entries, in order, each once in the life of the
	// State. An entry without data is a mark, at which copies are compared. The
	// application calls [Replica.Stored] when the effects are on disk. After a
	// restart, the entries above the checkpoint are committed again, most of them
	// before [Open] returns.
	Commit(entries []partition.Entry)
	// Deposed is called when this node stops being the primary. It is unknown
	// whether the entries that were appended and not committed take effect.
	Deposed()
	// AfterApplied calls f when the application has processed everything that was
	// committed before, and before it processes anything that is committed later.
	// Calls keep their order, also between the replicas that a partition has had
	// on this node.
	AfterApplied(f func())
	// Replaced is called within AfterApplied, after a copy has replaced the data on
	// disk. What the State holds in memory is outdated. The copy includes the entries through at,
	// so those that were logged here never reach Commit.
	Replaced(at partition.Position)
	// DigestAt returns the checkpoint that the data have after the entry at lsn.
	// It waits until that entry is stored. The error is [ErrForgotten] if the
	// data are past it and the entry is not one of the last marks.
	DigestAt(ctx context.Context, lsn uint64) (Checkpoint, error)
	// Quiesce is called before a planned handover, which waits for long work that a change of the
	// primary would abort. It keeps new such work from beginning for at least a second, and reports
	// whether none is running. It must not block, and the running work must end in a limited time.
	// A handover that is due to a degraded node or corrupt data does not wait.
	Quiesce() bool
}

type (
	// Checkpoint describes the data of a partition on disk.
	Checkpoint = copies.Checkpoint
	// Sum summarizes the data of a partition.
	Sum = copies.Sum
	// Snapshot reads the frozen data of a partition in chunks.
	Snapshot = copies.Snapshot
	// Chunk is a verified part of a snapshot.
	Chunk = copies.Chunk
	// Loader writes a copy of a partition beside the present data.
	Loader = copies.Loader
	// Origin describes the snapshot that a copy is made from.
	Origin = copies.Origin
	// Loaded is the progress of a copy.
	Loaded = copies.Loaded
)

// Errors that a [Storage] wraps.
var (
	ErrNotFound = copies.ErrNotFound
	ErrCorrupt  = copies.ErrCorrupt
	ErrNoSpace  = copies.ErrNoSpace
	ErrTooLarge = errors.New("too large")
	// ErrFailed means that a write has failed. The node has to stop.
	ErrFailed = copies.ErrFailed
	// ErrForgotten is returned by [State].DigestAt.
	ErrForgotten = repair.ErrForgotten
)
