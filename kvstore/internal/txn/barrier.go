package txn

import "slices"

// Barrier lets a scan wait for the transactions that have keys locked when it begins. One of them
// may have committed in its [Home] already, while its writes have yet to reach this partition. The
// scan must not miss these writes. It does not wait for transactions that lock keys later.
type Barrier struct {
	table   *Table
	intents []*intent
	waiter  Waiter
}

// Barrier returns a barrier for the intents that now lock a key for which matches is true, or nil
// if there are none. wake is called when [Barrier.Passed] may have changed. The caller closes the
// barrier.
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

// Passed reports whether all intents of the barrier are gone, because the primary has appended a
// [Finish] for each. The scan must still wait until these entries are committed.
func (b *Barrier) Passed() bool {
	b.table.mu.Lock()
	defer b.table.mu.Unlock()
	return !slices.ContainsFunc(b.intents, func(i *intent) bool { return slices.Contains(b.table.intents, i) })
}

// BehindLarge reports whether the barrier still waits for the intent of a large request.
func (b *Barrier) BehindLarge() bool {
	b.table.mu.Lock()
	defer b.table.mu.Unlock()
	return slices.ContainsFunc(b.intents, func(i *intent) bool { return i.Large && slices.Contains(b.table.intents, i) })
}

// Close removes the barrier from the table, which then no longer calls its wake function.
func (b *Barrier) Close() { b.table.Leave(&b.waiter) }
