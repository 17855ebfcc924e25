package execute

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// ErrNotServing is returned if this node is not the primary. Nothing was executed, so the caller
// may retry, here or on another node. All other errors of this package are of package api.
var ErrNotServing = partition.ErrNotServing

// errTimedOut is returned if a request times out while it waits for a latch or a commit.
var errTimedOut = errors.New("timed out")

// errSlowHolder is returned if a request needs a latch that another one may hold for seconds.
var errSlowHolder = errors.New("a slow request holds the latch")

// ErrLate returns the error for a request whose time was up before its evaluation.
func ErrLate(partition int) error {
	return api.Errorf(api.CodeUnavailable, "partition-%d: the request timed out before it could start, and was not executed", partition)
}

func errLocked(partition uint32) error {
	return api.Errorf(api.CodeUnavailable, "partition-%d: a transaction has kept the keys locked for too long, and the request was not executed: "+
		"retry, and check that all partitions have a primary", partition)
}

func errUnacknowledged(partition uint32) error {
	return api.Errorf(api.CodeUnavailable, "partition-%d: a write that this request depends on was not acknowledged by every in-sync replica in time", partition)
}

// errOutcomeUnknown returns the error for a write that is in the log, but whose request has stopped
// waiting for the commit. The write may still take effect, so the client must not assume that it
// failed.
func errOutcomeUnknown(partition uint32, cause error) error {
	if errors.Is(cause, errTimedOut) {
		return api.Errorf(api.CodeOutcomeUnknown, "the write was not acknowledged by every in-sync replica in time; it may still be executed")
	}
	return api.Errorf(api.CodeOutcomeUnknown, "the primary of partition-%d changed while the write was being replicated; it may or may not have been executed", partition)
}
