package execute

import "bytes"

// Settle prepares a read of many keys, such as a scan. Such a reader takes no latches, and sees
// only committed keys. So Settle waits until the writes in flight are committed: the
// entries that are in the log now, and the transactions that have locked keys with the prefix.
//
// If such a transaction is a large request that does not end soon, the error is [txn.ErrBehindLarge], and
// the reader retries with a new deadline. A longer wait could leave it too little time for the rest.
//
// The reader must judge expiry by the returned clock, and not by a later time. Otherwise it could find a
// value expired whose life an EXPIRE has extended just in time, in an entry that is not committed yet.
// The returned clock is safe: a write that Settle has not waited for was checked against that time or a
// later one, so it finds expired whatever the reader does.
//
// After it has read, the reader must prove that this node is still the primary in the returned
// epoch, with [Log.Leased] or [Log.Confirm].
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

// awaitTransactions waits for the transactions that now hold locks on keys with the prefix, until
// this partition's log has their writes or their abort. Such a transaction may be committed in
// another partition already, so a reader that went ahead could see only half of it.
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
	wait := p.waiter(env, epoch)
	timer := startLargeTimer(env.Clock)
	for !barrier.Passed() {
		if err := wait.sleepOnIntent(barrier, timer); err != nil {
			return err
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

	const hasWritten = false
	return p.waiter(env, epoch).forCommit(commit, hasWritten)
}
