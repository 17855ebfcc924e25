package primary

import (
	"bytes"
	"errors"
)

// Settle prepares a read of many keys, which takes no latches. It returns when the committed keys
// with the prefix have every write that was evaluated before the call.
//
// clock is the time at which the reader judges expiry: no write that is still missing saw an
// earlier one. After it has read, the reader must prove that the epoch has lasted.
func (p *Partition) Settle(env *Env, prefix []byte) (clock, epoch uint64, err error) {
	epoch = env.Log.Serving()
	if epoch == 0 {
		return 0, 0, ErrNotServing
	}
	env.Log.Lock()
	clock = env.Clock.Now()
	env.Log.Unlock()

	if err := p.awaitTransactions(env, epoch, prefix); err != nil {
		return 0, 0, err
	}
	if err := p.awaitLastEntry(env, epoch); err != nil {
		return 0, 0, err
	}
	return clock, epoch, nil
}

// awaitTransactions waits until the log has the outcome of the transactions that have locked keys
// with the prefix.
func (p *Partition) awaitTransactions(env *Env, epoch uint64, prefix []byte) error {
	table, err := p.Transactions(env, epoch)
	if err != nil {
		return err
	}
	hasPrefix := func(key []byte) bool { return bytes.HasPrefix(key, prefix) }
	barrier := table.Barrier(hasPrefix, env.Task.Waker().Wake)
	if barrier == nil {
		return nil
	}
	defer barrier.Close()
	for !barrier.Passed() {
		if !env.Task.Sleep() {
			return errLocked(p.id)
		}
		if env.Log.Serving() != epoch {
			return ErrNotServing
		}
	}
	return nil
}

// awaitLastEntry waits until everything that is in the log now is committed.
func (p *Partition) awaitLastEntry(env *Env, epoch uint64) error {
	env.Log.Lock()
	last, committed, err := env.Log.Last(epoch)
	if err != nil || committed {
		env.Log.Unlock()
		return err
	}
	commit := env.Log.WaitFor(last)
	env.Log.Unlock()

	err = await(env.Task, commit)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errTimedOut):
		return errUnacknowledged(p.id)
	default:
		return ErrNotServing
	}
}
