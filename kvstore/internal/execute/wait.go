package execute

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// waiter does the waiting of one request on the primary of a partition. It turns a timeout, or the
// end of the epoch, into an error that tells the client whether the request was executed.
type waiter struct {
	*Env
	partition uint32
	epoch     uint64
}

func (p *Partition) waiter(env *Env, epoch uint64) waiter {
	return waiter{Env: env, partition: p.id, epoch: epoch}
}

// forLatches takes the [latches] of the keys. After an error, the request holds none.
func (w waiter) forLatches(latches *latchSet) error {
	err := latches.acquire(w.Task)
	if errors.Is(err, errSlowHolder) {
		err = w.forLatchesBehindLarge(latches)
	}
	if errors.Is(err, errTimedOut) {
		return ErrLate(int(w.partition))
	}
	return err
}

// forIntents returns when no transaction across partitions holds a lock, called an intent, that
// conflicts with the request. The caller holds the [latches] of the keys, and holds them again if there
// is no error. They are released while the request waits, because the transaction may need them, for
// example to retry a [txn.Lock] whose response was lost.
func (w waiter) forIntents(table *txn.Table, queued *txn.Waiter, latches *latchSet) error {
	queued.Wake = w.Task.Waker().Wake
	defer table.Leave(queued)
	timer := startLargeTimer(w.Clock)
	for {
		entered, err := table.Enter(queued)
		if entered {
			return nil
		}
		latches.release()
		if errors.Is(err, txn.ErrOtherEpoch) {
			return ErrNotServing
		}
		if err != nil {
			return err
		}
		if err := w.sleepOnIntent(queued, timer); err != nil {
			return err
		}
		if err := w.forLatches(latches); err != nil {
			return err
		}
	}
}

// forCommit waits on a channel from [Log.WaitFor]. It fails if the request times out, or if this node
// stops being the primary. hasWritten says that the entry has the request's own writes. The error is
// then "outcome unknown", because this or the next primary may still commit the entry.
func (w waiter) forCommit(commit <-chan error, hasWritten bool) error {
	err := w.receive(commit)
	switch {
	case err == nil:
		return nil
	case hasWritten:
		return errOutcomeUnknown(w.partition, err)
	case errors.Is(err, errTimedOut):
		return errUnacknowledged(w.partition)
	default:
		return ErrNotServing
	}
}

// receive returns what a channel from [Log.WaitFor] receives, or errTimedOut.
func (w waiter) receive(commit <-chan error) error {
	for len(commit) == 0 {
		if !w.Task.Sleep() {
			return errTimedOut
		}
	}
	return <-commit
}

// blockedRequest waits for the intents of transactions. It is a [txn.Waiter] or a [txn.Barrier].
type blockedRequest interface {
	// BehindLarge reports whether one of these intents is that of a large request.
	BehindLarge() bool
}

// sleepOnIntent sleeps until an intent may have been released. It returns an error if the request must
// stop waiting.
func (w waiter) sleepOnIntent(blocked blockedRequest, timer largeTimer) error {
	if blocked.BehindLarge() && timer.expired() {
		return txn.ErrBehindLarge
	}
	if !w.Task.Sleep() {
		if blocked.BehindLarge() {
			return txn.ErrBehindLarge
		}
		return errLocked(w.partition)
	}
	if w.Log.Serving() != w.epoch {
		return ErrNotServing
	}
	return nil
}
