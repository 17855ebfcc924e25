package execute

import (
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Env is everything outside this package that one request needs: the partition's log and keys, the
// clock, and a way to wait. The server passes the real ones, and the simulator its own.
type Env struct {
	Log   Log
	Keys  Keys
	Clock Clock
	Task  Task
}

// Log is the replicated log of the partition. An LSN is the number of an entry in it. An epoch is
// the period of one primary, and each new primary has a higher one. The errors are [ErrNotServing],
// or of package api.
type Log interface {
	// Serving returns the epoch in which this node is the primary, or 0.
	Serving() uint64
	// Encode returns the log entry for some effects, or an error if they are too large for the
	// storage. It copies their keys and values into the entry, and changes the effects to point
	// there. So the effects stay valid when the request's memory is reused.
	Encode(effects []effect.Effect) ([]byte, error)

	// Lock keeps other goroutines from appending, committing or changing this node's role, until
	// Unlock. The caller must hold it for Last, Committed, Append and WaitFor.
	Lock()
	Unlock()
	// Last returns the LSN of the last entry, and whether that is committed. It returns an error if
	// this node is not the primary in the given epoch.
	Last(epoch uint64) (lsn uint64, committed bool, err error)
	// Committed returns the LSN through which the log is committed.
	Committed() uint64
	// Append adds an entry. After an error, the log is unchanged.
	Append(entry []byte) (partition.Position, error)
	// WaitFor returns a channel with a buffer of one. The channel receives nil when the entry at
	// lsn is committed, or an error if this node stops being the primary first. In both cases the
	// request's [Task] is woken, so the caller sleeps on that and not on the channel.
	WaitFor(lsn uint64) <-chan error

	// Leased reports whether this node's lease is valid, which proves that no other node has become
	// the primary since the given epoch began. It sends no message.
	Leased(epoch uint64) bool
	// Confirm proves without a lease that no later epoch has begun. It asks the other in-sync
	// replicas, and waits for their responses.
	Confirm(epoch uint64) error
	// Fail stops the node, which recovers from its log at the next start.
	Fail(err error)
}

// Keys are the committed keys of the partition.
type Keys interface {
	// Item returns the state of one key.
	Item(key []byte, want command.Want) (command.Item, error)
	// Each calls f for all keys whose first byte is space, in any order. It is meant for key spaces
	// with few keys, such as that of the intents of transactions.
	Each(space byte, f func(key, value []byte, version partition.Position) error) error
}

// Clock is the cluster's clock, by which values expire. It never goes back.
type Clock interface {
	// Now returns the time in milliseconds. It is not the time of day: see DayOffset.
	Now() uint64
	// DayOffset returns what to add to Now to get the milliseconds since 1970, which commands such
	// as EXPIREAT need.
	DayOffset() int64
}

// Task is how a request waits. Many requests may share one goroutine, so a request must not block
// on a channel or a slow call. It calls Sleep instead, which lets the others run.
type Task interface {
	// Sleep waits until the task's [Waker] is called. It may return earlier, so the caller checks
	// its condition in a loop. It returns false at once if the request has timed out or was
	// cancelled.
	Sleep() bool
	// Waker returns the handle with which other goroutines end this task's Sleep. It is safe to use
	// even after the request has ended.
	Waker() Waker
	// Leave moves the request to a goroutine of its own, where it may block, for example on the
	// disk. Return moves it back.
	Leave()
	Return()
}

// Waker ends the [Task.Sleep] of one task, or its next one if the task is not sleeping. Wake does
// not block. Two wakers of the same task are equal under ==.
type Waker interface{ Wake() }
