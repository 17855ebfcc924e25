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
	c.locksHome = c.requests.Extends || c.requests.SpareVersions(local) > 0
	// One lock is as fast in order, and a failed try would use up the reservations.
	if parts, _ := c.lockedParts(); len(parts) <= 1 || c.table.HasReserved(c.requests) {
		for _, p := range parts {
			c.waitsIn[p.partition] = true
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
	return isHighest && (c.group.isLone() || c.group.patient)
}

// lock takes the locks of one attempt. After an error, the caller must release those that it returns.
func (c *coordinator) lock(id ID) (locks []*Step, err error) {
	if err := c.awaitPrimaries(); err != nil {
		return nil, err
	}
	parts, _ := c.lockedParts()
	var tried []part
	for _, p := range parts {
		if !c.waitsIn[p.partition] {
			tried = append(tried, p)
			continue
		}
		s := fetchStep(Lock, id, p, budgetAfter(locks), c.requests)
		c.cluster.Do(s)
		if s.Err != nil {
			return locks, &lockError{partition: s.Partition, err: s.Err}
		}
		locks = append(locks, s)
	}
	return c.tryLocks(id, locks, tried)
}

// awaitPrimaries waits until the partitions answer in which a try has failed. The attempt has no
// locks yet, so a partition without a primary keeps no keys of the others locked.
func (c *coordinator) awaitPrimaries() error {
	probes := c.probes
	c.probes = nil
	c.cluster.Do(probes...)
	for _, s := range probes {
		if s.Err != nil {
			return &lockError{partition: s.Partition, err: s.Err}
		}
	}
	return nil
}

// tryLocks adds the locks for some parts. It waits for none, so their order does not matter.
func (c *coordinator) tryLocks(id ID, locks []*Step, parts []part) ([]*Step, error) {
	tries := fetchAtOnce(c.cluster, TryLock, id, parts, budgetAfter(locks), c.requests)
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
				c.waitsIn[s.Partition] = true
			}
		case s.Err == nil:
			c.waitsIn[s.Partition] = true
		case c.group.patient:
			c.waitsIn[s.Partition] = true
			c.probes = append(c.probes, newStep(Read, s.Partition, ID{}, nil, 0, nil))
		default:
			return locks, &lockError{partition: s.Partition, err: s.Err}
		}
		failure = errRetry
	}
	return locks, failure
}

// lockMore adds the locks for the keys that the requests have gained. A partition may get a second intent.
func (c *coordinator) lockMore(id ID, locks []*Step) ([]*Step, error) {
	lockOf := map[string]*Step{}
	for _, s := range locks {
		for i := range s.fetch.States {
			lockOf[string(s.fetch.States[i].Key[1:])] = s
		}
	}

	var added []part
	wantedOf := map[*Step][]command.State{}
	for _, p := range c.parts {
		more := part{partition: p.partition}
		for _, want := range p.wants {
			if s := lockOf[string(want.Key[1:])]; s != nil {
				wantedOf[s] = append(wantedOf[s], want)
			} else {
				more.wants = append(more.wants, want)
			}
		}
		if len(more.wants) > 0 {
			added = append(added, more)
		}
	}
	for _, s := range locks {
		if !c.suffices(s, wantedOf[s]) {
			return locks, errRetry
		}
	}
	return c.tryLocks(id, locks, added)
}

// suffices reports whether a lock has fetched all that the requests now want of its keys, and has enough
// spare versions.
func (c *coordinator) suffices(lock *Step, wants []command.State) bool {
	fetched := make(map[string]command.Depth, len(lock.fetch.States))
	for i := range lock.fetch.States {
		fetched[string(lock.fetch.States[i].Key)] = lock.fetch.States[i].Depth
	}
	for i := range wants {
		if depth, found := fetched[string(wants[i].Key)]; !found || depth < wants[i].Depth {
			return false
		}
	}
	return c.requests.SpareVersions(wants) <= lock.spareVersions
}
