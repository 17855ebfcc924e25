package copies

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// Storage is the part of the application's storage that copies use. Methods may be
// called concurrently.
type Storage interface {
	// Checkpoint describes the data on disk. ok is false if there are none.
	Checkpoint(partition uint32) (c Checkpoint, ok bool)
	// MarkCorrupt marks the data as corrupt, because they differ from the other
	// replicas. It has no effect if the data have another generation by now.
	MarkCorrupt(partition uint32, generation uint64, why string)
	// Free returns the free space for the data, in bytes.
	Free() (uint64, error)

	// Snapshot freezes the data on disk, so that another node can copy them.
	Snapshot(partition uint32) (Snapshot, error)
	// DecodeChunk verifies a chunk that another node has read from its Snapshot.
	DecodeChunk(b []byte) (Chunk, error)
	// Load starts a copy beside the present data. Resume continues the one that
	// was interrupted, or returns ErrNotFound. DiscardLoad deletes it.
	Load(partition uint32, o Origin) (Loader, error)
	Resume(partition uint32) (Loader, error)
	DiscardLoad(partition uint32) error
}

// Errors that a [Storage] wraps.
var (
	// ErrNotFound is returned when the data do not exist.
	ErrNotFound = errors.New("no data")
	// ErrCorrupt is returned when the data are corrupt.
	ErrCorrupt = errors.New("damaged data")
	// ErrNoSpace is returned when the disk is too full. The call can be retried.
	ErrNoSpace = errors.New("too little free disk space")
	// ErrFailed is returned when a write has failed. The node has to stop.
	ErrFailed = errors.New("the storage has failed")
)

// Checkpoint describes the data of a partition on disk.
type Checkpoint struct {
	// Generation identifies the data within this storage. It changes when a copy
	// replaces them.
	Generation uint64
	// Position is the position of the last entry that the data contain.
	partition.Position
	Sum Sum
}

// Sum summarizes the data of a partition. Replicas that have applied the same
// entries have equal sums.
type Sum struct{ Count, Digest uint64 }

// Snapshot reads the frozen data of a partition in chunks. Only one goroutine
// may use it.
type Snapshot interface {
	Checkpoint() Checkpoint
	// After moves the snapshot past the chunk that ended with the cursor. An
	// empty cursor is the beginning.
	After(cursor []byte)
	// Next appends a chunk of about maxBytes to dst. At the end it returns
	// [io.EOF].
	Next(dst []byte, maxBytes int) ([]byte, error)
	Close()
}

// Chunk is a verified part of a snapshot.
type Chunk interface {
	// End returns the cursor after the chunk.
	End() []byte
}

// Loader writes a copy of a partition beside the present data. Only one
// goroutine may use it. It ends with Commit, Suspend or Abort; later calls of
// these have no effect.
type Loader interface {
	Origin() Origin
	// Loaded returns the progress, which includes what was loaded before an
	// interruption.
	Loaded() Loaded
	// Add adds the next chunk, and keeps no reference to it. After ErrNoSpace
	// the call can be retried.
	Add(c Chunk) error
	// Flush makes the added chunks durable.
	Flush() error
	// Commit replaces the data of the partition with the copy. It returns
	// ErrCorrupt if the copy does not match the sum of its origin.
	Commit() error
	// Suspend makes the added chunks durable, so that Resume can continue.
	Suspend() error
	Abort()
}

// Origin describes the snapshot that a copy is made from.
type Origin struct {
	// Incarnation is the assignment for which the copy is made.
	Incarnation uint64
	// Node and Store identify the source. Pin identifies the snapshot there.
	Node, Store, Pin string
	// Base and Sum are the position and the sum of the snapshot.
	Base partition.Position
	Sum  Sum
}

// Loaded is the progress of a copy.
type Loaded struct {
	// Items and Bytes have been loaded. Items counts like [Sum].Count.
	Items, Bytes uint64
	// Cursor is the position after the last loaded chunk.
	Cursor []byte
}
