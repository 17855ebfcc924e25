package primary

import (
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Env is the world as one request sees it.
type Env struct {
	Log   Log
	Keys  Keys
	Clock Clock
	Task  Task
}

// Log is the replicated log of the partition. Its errors are [ErrNotServing], or of package api.
type Log interface {
	// Serving returns the epoch in which this node is the primary, or 0.
	Serving() uint64
	// Encode returns the entry for some effects, or an error if the storage could not take it. The
	// effects then point into the entry, and no longer into the request.
	Encode(effects []effect.Effect) ([]byte, error)

	// Lock stops appends, commits and changes of the role until Unlock. The next four methods need it.
	Lock()
	Unlock()
	// Last returns the LSN of the last entry, or an error if this node does not serve in the epoch.
	Last(epoch uint64) (lsn uint64, committed bool, err error)
	// Committed returns the LSN through which the log is committed.
	Committed() uint64
	// Append adds an entry. After an error, the log is unchanged.
	Append(entry []byte) (partition.Position, error)
	// WaitFor returns a channel with one slot. It receives nil when the entry is committed, and an
	// error if the role ends first. Then the task is woken.
	WaitFor(lsn uint64) <-chan error

	// Leased reports whether the node's lease proves that no later epoch has begun.
	Leased(epoch uint64) bool
	// Confirm proves the same by asking the other replicas, and waits for their answers.
	Confirm(epoch uint64) error
	// Fail stops the node, which recovers from its log at the next start.
	Fail(err error)
}

// Keys are the committed keys of the partition.
type Keys interface {
	// Item returns the state of one key.
	Item(key []byte, want command.Want) (command.Item, error)
	// Each calls f for all values of a small key space, in any order.
	Each(space byte, f func(key, value []byte, version partition.Position) error) error
}

// Clock is the cluster's clock, by which values expire. It never goes back.
type Clock interface {
	// Now returns the time in milliseconds.
	Now() uint64
	// DayOffset is added to that time to get the time of day.
	DayOffset() int64
}

// Task is how a request waits. Other requests may run on the same goroutine.
type Task interface {
	// Sleep waits for the next event, and may return without one. It returns false at once if the
	// request has timed out or was cancelled.
	Sleep() bool
	// Waker returns what ends the task's sleep. It stays valid after the request.
	Waker() Waker
	// Leave and Return enclose code that blocks in another way than by Sleep.
	Leave()
	Return()
}

// Waker ends the present or the next sleep of one task. It is comparable, and does not block.
type Waker interface{ Wake() }
