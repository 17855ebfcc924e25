package txn

import "slices"

// This file keeps large requests out of the [pause] of a backup. A pause holds back all new transactions
// until the running ones have finished, and a large request may run for seconds. So a backup first asks
// for a hold: a time in which no large request begins, while all other transactions go on. It pauses only
// when the running large requests have finished.
//
// A hold ends with the [Resume] of the pause, or two seconds after its last [Hold] step. So it lasts from
// one try of a backup to the next, and large requests that follow each other cannot starve the backup.
// Safety does not depend on a hold: the pause alone keeps transactions whole.

// holdWaitTicks is how long a [Hold] waits for large requests, in ticks of [TickEvery]. It is far less than
// [pauseTicks], so that the sender can renew the hold in the partitions that have answered at once.
const holdWaitTicks = 5

// HoldLarge begins or renews a hold in all partitions. It returns nil if no large request runs any more,
// and the caller then goes on with [Between]. After [ErrBehindLarge], the caller tries again.
func HoldLarge(cluster Cluster, partitions int) error {
	steps := make([]*Step, partitions)
	for i := range steps {
		steps[i] = newStep(Hold, uint32(i), ID{}, nil, 0, nil)
	}
	cluster.Do(steps...)
	for _, s := range steps {
		if s.Err != nil {
			return s.Err
		}
	}
	if slices.ContainsFunc(steps, func(s *Step) bool { return !s.confirmed }) {
		return ErrBehindLarge
	}
	return nil
}

// hold renews the hold for the waiter of a [Hold]. It reports whether that step may stop waiting.
func (t *Table) hold(w *Waiter) bool {
	t.heldUntil = t.ticks + pauseTicks
	if w.until == 0 {
		w.until = t.ticks + holdWaitTicks
	}
	return !t.hasLarge() || t.ticks >= w.until
}

// Quiesce begins or renews a hold before a planned handover, and reports whether no large request with this [Home]
// is running. The handover would abort it, and its retry might meet the next handover. The requests that the hold
// keeps waiting are retried on the new primary.
func (t *Table) Quiesce() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.heldUntil = t.ticks + pauseTicks
	return t.runningLarge == 0
}

// holdsLarge reports whether a hold is in force.
func (t *Table) holdsLarge() bool { return t.ticks < t.heldUntil }

// hasLarge reports whether a large request with this [Home] is running, or has pieces that are not applied
// yet. A new primary applies these without a coordinator: see [Table.Recover].
func (t *Table) hasLarge() bool {
	isStaged := func(s writeSet) bool { return s.pieceBytes > 0 }
	hasPieces := func(d *decision) bool { return d != nil && slices.ContainsFunc(d.writeSets, isStaged) }
	return t.runningLarge > 0 || slices.ContainsFunc(t.decisions, hasPieces)
}
