package txn

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// A coordinator waits for a lock only while all its locks are in lower partitions, so there is no
// deadlock. Each such lock costs a commit of its own. So it waits only where it has met another
// transaction, and tries all other locks at once.

// maxNewWaits limits the busy partitions in which the next attempt begins to wait. If many are busy,
// one transaction probably has them all, and they become free together.
const maxNewWaits = 2

// lockError is the error of a lock.
type lockError struct {
	partition uint32
	err       error
}

func (e *lockError) Error() string { return e.err.Error() }

// chooseLocks prepares the first attempt.
func (c *coordinator) chooseLocks() {
	// A script may name its further keys by any value, so none may change between its runs.
	// The members that write one key get their versions from its lock.
	_, local := split(c.parts, c.table.partition)
	c.locksHome = c.plan.Extends || spareVersions(local) > 0
	// One lock is as fast in order, and a failed try would use up the reservations.
	if parts, _ := c.lockedParts(); len(parts) <= 1 || c.table.HasReserved(c.plan) {
		for _, p := range parts {
			c.awaited[p.partition] = true
		}
	}
}

// lockedParts returns the parts that need an intent, and the keys of the home that need none.
func (c *coordinator) lockedParts() (parts []part, local []command.State) {
	if c.locksHome {
		return c.parts, nil
	}
	return split(c.parts, c.table.partition)
}

// waitsAtHome reports whether [Decide] may wait for the keys of the home. That has no limit but the
// deadline, so several requests do it only if they are patient.
func (c *coordinator) waitsAtHome() bool {
	isHighest := len(c.parts) == 0 || c.parts[len(c.parts)-1].partition <= c.table.partition
	return isHighest && (c.group.isPlain() || c.group.patient)
}

// lock takes the locks of one attempt. After an error, the caller must release those that it returns.
func (c *coordinator) lock(id ID) (locks []*Step, err error) {
	parts, _ := c.lockedParts()
	var tried []part
	for _, p := range parts {
		if !c.awaited[p.partition] {
			tried = append(tried, p)
			continue
		}
		s := fetchStep(Lock, id, p, budgetAfter(locks), c.plan)
		c.cluster.Do(s)
		if s.Err != nil {
			return locks, &lockError{partition: s.Partition, err: s.Err}
		}
		locks = append(locks, s)
	}
	return c.tryLocks(id, locks, tried)
}

// tryLocks adds the locks for some parts. It waits for none, so their order does not matter.
func (c *coordinator) tryLocks(id ID, locks []*Step, parts []part) ([]*Step, error) {
	tries := fetchAtOnce(c.cluster, TryLock, id, parts, budgetAfter(locks), c.plan)
	locks = append(locks, tries...)
	var failure error
	busy := 0
	for _, s := range tries {
		switch {
		case s.Err == nil && !s.skipped():
			continue
		case errors.Is(s.Err, ErrBusy):
			busy++
			if busy <= maxNewWaits {
				c.awaited[s.Partition] = true
			}
		case s.Err == nil, c.group.patient:
			c.awaited[s.Partition] = true
		default:
			return locks, &lockError{partition: s.Partition, err: s.Err}
		}
		failure = errRetry
	}
	return locks, failure
}

// lockMore adds the locks for the keys that the plan has gained. A partition may get a second intent.
func (c *coordinator) lockMore(id ID, locks []*Step) ([]*Step, error) {
	locked := map[string]bool{}
	fetched := map[string]command.State{}
	for _, s := range locks {
		for _, state := range s.states {
			locked[string(state.Key[1:])] = true
			state.Writers = 1 + s.spare
			fetched[string(state.Key)] = state
		}
	}

	var added []part
	for _, p := range c.parts {
		more := part{partition: p.partition}
		for _, want := range p.wants {
			have, isFetched := fetched[string(want.Key)]
			switch {
			case !locked[string(want.Key[1:])]:
				more.wants = append(more.wants, want)
			case !isFetched || have.Depth < want.Depth || have.Writers < want.Writers: // that takes a new lock
				return locks, errRetry
			}
		}
		if len(more.wants) > 0 {
			added = append(added, more)
		}
	}
	return c.tryLocks(id, locks, added)
}
