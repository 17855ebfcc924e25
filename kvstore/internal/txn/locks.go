package txn

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// This file has the order in which a coordinator locks its keys.
//
// A coordinator waits for keys in a partition only while all locks that it holds are in partitions
// with lower numbers. So no two coordinators can wait for each other. But taking locks one after
// the other is slow, because each costs a commit. So a coordinator first tries all locks at once,
// with [TryLock], which never waits. If one is busy, it releases the others. Its next attempt waits
// in the busy partition first, and then tries the rest at once.

// maxNewWaits limits how many busy partitions one failed attempt adds to those in which the next
// attempt waits for its locks, one after the other. If many are busy, one transaction probably has
// them all. They then become free together, and waiting in each would only cost time.
const maxNewWaits = 2

// lockError says in which partition a transaction could not lock or fetch its keys, so that
// [Group.failIn] can separate the requests that need this partition from the others.
type lockError struct {
	partition uint32
	err       error
}

func (e *lockError) Error() string { return e.err.Error() }

// chooseLocks decides whether the first attempt locks the keys of the [Home] too, and in which
// partitions it waits for its locks instead of only trying them.
func (c *coordinator) chooseLocks() {
	// The keys of the [Home] need an [Intent] in three cases. First, a script that uses undeclared keys runs
	// again when these are locked too. It may compute their names from the values that it reads, so no
	// value may change between the runs. Second, if several requests write one key, each write needs a
	// version of its own. A version is a log position, and only a lock can set extra ones aside: see
	// [Step.SpareEntries]. Third, a large request writes them in several log entries.
	_, local := split(c.parts, c.table.partition)
	c.locksHome = c.requests.Extends || c.requests.SpareVersions(local) > 0 || c.requests.Large
	// Trying all locks at once gains nothing if there is only one. A client with a [reservation] waits for
	// its locks too, because a failed try would need a second attempt. Taking a lock ends the client's
	// reservations in that partition, so other writers could change the keys between the two attempts.
	if parts, _ := c.lockedParts(); len(parts) <= 1 || c.table.HasReserved(c.requests) {
		for _, p := range parts {
			c.waitsIn[p.partition] = true
		}
	}
}

// lockedParts returns the keys that need an [Intent], by partition. local are the keys of the [Home]
// if they need none.
func (c *coordinator) lockedParts() (parts []part, local []command.State) {
	if c.locksHome {
		return c.parts, nil
	}
	return split(c.parts, c.table.partition)
}

// waitsAtHome reports whether [Decide] may wait if keys of the [Home] are busy. The coordinator holds
// all its locks by then. So it may only wait if none is in a higher partition, or it could
// deadlock.
//
// Only the deadline limits this wait, which would hold up the requests of the group that do not
// need these keys. So the group must also be a single request, or be [Group.Patient].
func (c *coordinator) waitsAtHome() bool {
	isHighest := len(c.parts) == 0 || c.parts[len(c.parts)-1].partition <= c.table.partition
	return isHighest && (c.group.isLone() || c.group.patient)
}

// lock takes the locks of one attempt, and returns their steps. It first waits for those in
// waitsIn, in ascending order of the partitions, and then tries all others at once. Also after an
// error, the caller must release the locks that it returns.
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
		s := fetchStep(Lock, id, p, budgetAfter(locks, c.requests), c.requests)
		c.cluster.Do(s)
		if s.Err != nil {
			return locks, &lockError{partition: s.Partition, err: s.Err}
		}
		locks = append(locks, s)
	}
	return c.tryLocks(id, locks, tried)
}

// awaitPrimaries waits for an answer from each partition in which a [TryLock] of the last attempt
// has met an error, for example during a failover. It runs before the attempt takes any lock.
// Otherwise the keys in the other partitions would stay locked for as long as this one has no
// primary.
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

// tryLocks sends a [TryLock] for each [part], all at once, and appends the steps to locks. None of
// them waits, so their order cannot cause a deadlock.
//
// It returns [errRetry] if the next attempt can do better with a waiting [Lock] in some partitions,
// and adds these to waitsIn. That is so if the keys were busy. It is also so if their values were
// too large: steps that are sent at once divide the bytes that a transaction may fetch, while a
// Lock may use all that are left. Any other error ends the attempts, unless the group is
// [Group.Patient].
func (c *coordinator) tryLocks(id ID, locks []*Step, parts []part) ([]*Step, error) {
	tries := fetchAtOnce(c.cluster, TryLock, id, parts, budgetAfter(locks, c.requests), c.requests)
	locks = append(locks, tries...)
	var failure error
	busy := 0
	keepsSkipped := !c.requests.Large && c.cannotFetchAll(locks)
	for _, s := range tries {
		switch {
		case s.Err == nil && (!s.skipped() || keepsSkipped):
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

// cannotFetchAll reports whether many locks have skipped values, and all values together exceed what the
// transaction may fetch. Locking again would cost a commit for each of these partitions, and still skip some
// values. If a command needs one, the request is retried as a large one anyway.
func (c *coordinator) cannotFetchAll(locks []*Step) bool {
	partitions, skippedBytes := 0, 0
	for _, s := range locks {
		if !s.skipped() {
			continue
		}
		partitions++
		for _, state := range s.fetch.States {
			if state.Skipped {
				skippedBytes += state.Unread
			}
		}
	}
	return partitions > maxNewWaits && skippedBytes > budgetAfter(locks, c.requests)
}

// lockMore tries to lock the undeclared keys that scripts have turned out to use, and keeps the
// locks that the attempt has. So a partition may get a second intent. It returns [errRetry] if the
// requests now need more from an existing lock than it has provided: see [coordinator.suffices].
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

// suffices reports whether an existing lock still serves the requests, now that the undeclared keys of
// their scripts have been added to them. It must have fetched as much of each key as they now want, for
// example the value and not only the version. It must also have set aside enough versions for their
// writes: see [Step.SpareEntries].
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
