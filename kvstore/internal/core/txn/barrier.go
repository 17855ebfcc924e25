package txn

import "slices"

// Barrier lets a scan wait for the transactions that have keys locked. One of them may be committed
// already, and the scan must not miss its writes.
type Barrier struct {
	table   *Table
	intents []*intent
	waiter  Waiter
}

// Barrier returns a barrier for the present intents on keys that match, or nil if there are none.
// wake is called when [Barrier.Passed] may have changed. The caller closes the barrier.
func (t *Table) Barrier(matches func(key []byte) bool, wake func()) *Barrier {
	t.mu.Lock()
	defer t.mu.Unlock()
	b := &Barrier{table: t, waiter: Waiter{Wake: wake}}
	for _, i := range t.intents {
		if i != nil && slices.ContainsFunc(i.Keys, matches) {
			b.intents = append(b.intents, i)
		}
	}
	if b.intents == nil {
		return nil
	}
	t.addEventWaiter(&b.waiter)
	return b
}

// Passed reports whether the log has a Finish for each of the intents. The scan must still wait
// until the log is committed.
func (b *Barrier) Passed() bool {
	b.table.mu.Lock()
	defer b.table.mu.Unlock()
	return !slices.ContainsFunc(b.intents, func(i *intent) bool { return slices.Contains(b.table.intents, i) })
}

// Close ends the calls of wake.
func (b *Barrier) Close() { b.table.Leave(&b.waiter) }
