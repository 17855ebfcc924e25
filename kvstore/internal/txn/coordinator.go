package txn

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// maxEvaluations limits how often the requests of a group are run because of undeclared keys. If a
// script uses a key that it has not declared, the coordinator locks that key too, and runs all
// requests again. Without a limit, a script that uses a new key each time would never end.
const maxEvaluations = 16

var (
	// errRetry ends an attempt that has written nothing, usually because it could not get a lock. The
	// coordinator releases its locks, and makes another attempt with what it has learned.
	errRetry = errors.New("the keys are contended")
	// errRequeue ends an attempt that has written nothing, because keys in its [Home] are locked. Its
	// request goes back to the waitlist: see [Group.requeue].
	errRequeue = errors.New("the keys in the home are locked")
	// errWithdrawn ends a group without any write, because the caller of one of its requests has
	// given up. [Group.Fail] starts the other requests again.
	errWithdrawn = api.Errorf(api.CodeUnavailable, "the request was cancelled, and was not executed")
)

// coordinator executes one [Group] with two-phase commit, on the primary of the group's [Home]. It may
// need several attempts, and keeps what it learns from one for the next.
type coordinator struct {
	table   *Table
	cluster Cluster
	group   *Group
	// requests are those of the group. If their scripts use keys that they have not declared, they
	// are replaced by requests that have these keys too.
	requests *command.Group
	// parts have the keys of the requests by partition, in ascending order of the partitions.
	parts []part

	// waitsIn has the partitions to which the coordinator sends a [Lock], which waits for the keys.
	// The others get a [TryLock].
	waitsIn map[uint32]bool
	// probes are [Read] steps without keys, for the partitions in which the last attempt has met an
	// error. The next attempt sends them first, to wait until these partitions have a primary.
	probes []*Step
	// locksHome is set if the keys in the [Home] are locked by an [Intent] too. Normally they need
	// none, because [Decide] reads and writes them in one step.
	locksHome bool
	// evaluations counts the [Decide] steps of all attempts, for [maxEvaluations].
	evaluations int
	// guesses is set if scripts get the state of their undeclared keys: see [blindEvaluations].
	guesses bool
}

// Coordinate executes a group as one transaction. The table is that of the group's [Home].
// The callers of the requests get their answers as soon as the home has committed. Coordinate
// returns later, when it has sent the writes to the other partitions.
//
// If the transaction fails, each submission of the group either gets the error, or starts again in
// another group.
func (t *Table) Coordinate(cluster Cluster, group *Group) {
	c := coordinator{table: t, cluster: cluster, group: group, waitsIn: map[uint32]bool{}}
	err := c.setRequests(group.Requests())
	if err != nil {
		group.Fail(err)
		return
	}
	c.chooseLocks()
	err = c.makeAttempts()
	unlocked, isOfLock := errors.AsType[*lockError](err)
	switch {
	case isOfLock:
		group.failIn(unlocked.partition, unlocked.err)
	case errors.Is(err, errRequeue):
		group.requeue()
	case err != nil:
		group.Fail(err)
	default:
		group.release()
	}
}

// makeAttempts repeats [coordinator.transact] while it fails with [errRetry], and returns the
// result of the last attempt.
func (c *coordinator) makeAttempts() error {
	for {
		err := c.transact()
		if !errors.Is(err, errRetry) {
			return err
		}
		if !c.requests.Extends {
			continue
		}
		requests, err := c.requests.Restart()
		if err != nil {
			return err
		}
		if err := c.setRequests(requests); err != nil {
			return err
		}
	}
}

func (c *coordinator) setRequests(requests *command.Group) (err error) {
	c.requests = requests
	c.parts, err = divide(c.cluster, requests)
	return err
}

// transact makes one attempt at the two-phase commit, under a new ID: it locks the keys, runs the
// requests in the [Home], and sends the writes to the other partitions.
//
// If it returns nil, the callers have their answers. After an error, nothing was executed, with one
// exception: if [Decide] has failed after it has appended its entry, the transaction may still
// commit.
func (c *coordinator) transact() error {
	large := c.requests.Large
	id, err := c.table.begin(c.cluster, large)
	if err != nil {
		return err
	}
	defer c.table.end(id, large)

	locks, err := c.lock(id)
	for err == nil {
		decide := c.decide(id, locks)
		switch {
		case decide.withdrawn:
			err = errWithdrawn
		case decide.answered:
			wanted := c.group.answer(decide.answers)
			c.finish(id, locks, decide.writeSets, !wanted)
			return nil
		case decide.appended:
			// The entry may or may not commit, so the locks must stay. [Table.Recover] will finish or
			// release them when the log of the [Home] shows the outcome.
			return decide.Err
		default:
			locks, err = c.afterRefusal(id, locks, decide.Err)
		}
	}
	c.finish(id, locks, nil, false)
	return err
}

// decide sends the [Decide] step, which runs the requests in the [Home] on the keys that the locks
// have fetched. It returns the step with its outcome.
func (c *coordinator) decide(id ID, locks []*Step) *Step {
	pages := newRemotePages(c.cluster, c.requests, errUnlocked)
	c.evaluations++
	if c.guesses {
		c.requests.Guesses = newGuesses(c.cluster, c.requests)
	}
	var s *Step
	if c.requests.Large {
		s = c.decideLarge(id, remoteKeys(locks, id.Home, pages))
	} else {
		_, local := c.lockedParts()
		s = decideStep(pages, id, c.requests, local, locks)
		s.group = c.group
		s.failsIfBusy = !c.waitsAtHome()
		c.cluster.Do(s)
	}
	if pages.failure != nil && s.Err != nil && !s.appended {
		// Another partition has failed to send pages of a collection. This error names it, so that the
		// requests that do not need it can start again: see [Group.failIn].
		s.Err = pages.failure
	}
	return s
}

// afterRefusal handles a [Decide] that has failed without appending anything. It returns all locks
// that the attempt now holds.
//
// If scripts have used undeclared keys, it tries to lock these too. A nil error means that it has,
// and the caller sends another Decide. If the keys of the [Home] were busy, it ends the attempt with
// [errRequeue], or with [errRetry] so that the next attempt waits for a lock on them.
func (c *coordinator) afterRefusal(id ID, locks []*Step, refusal error) ([]*Step, error) {
	if errors.Is(refusal, ErrBusy) && c.group.mayRequeue() {
		return locks, errRequeue
	}
	if errors.Is(refusal, ErrBusy) {
		c.locksHome = true
		c.waitsIn[c.table.partition] = true
		return locks, errRetry
	}
	incomplete, ok := errors.AsType[*command.Incomplete](refusal)
	if !ok || c.evaluations >= maxEvaluations {
		return locks, refusal
	}
	c.guesses = c.evaluations >= blindEvaluations
	extended, err := c.requests.Extend(incomplete)
	if err != nil {
		return locks, err
	}
	if err := c.setRequests(extended); err != nil {
		return locks, err
	}
	return c.lockMore(id, locks)
}

// finish is the second phase of the commit. It sends a [Finish] for each lock, which unlocks the
// keys and applies their [writeSet], if there is one. Without write sets, it only unlocks, as for
// an attempt that gives up. lazy becomes [Step.Lazy].
//
// It ignores errors, and skips the locks that have failed. [Table.Recover] deals with any intent
// that remains.
func (c *coordinator) finish(id ID, locks []*Step, writeSets []writeSet, lazy bool) {
	var steps []*Step
	for _, lock := range locks {
		if lock.Err != nil {
			continue
		}
		s := writeSet{partition: lock.Partition, intent: lock.position}
		if i := indexOfWriteSet(writeSets, lock.Partition, lock.position); i >= 0 {
			s = writeSets[i]
		}
		step := s.finish(id)
		step.Lazy = lazy && !step.Large
		steps = append(steps, step)
	}
	c.table.finish(c.cluster, steps)
}

// begin registers a new attempt of a transaction as running, and returns its ID. If a backup has
// paused the partition, it first waits for the end of the [pause]. A large request also waits for the end
// of a [Hold].
func (t *Table) begin(cluster Cluster, large bool) (ID, error) {
	for {
		id, ok := t.tryBegin(large)
		if ok {
			return id, nil
		}
		await := newStep(Await, t.partition, id, nil, 0, nil)
		await.Large = large
		cluster.Do(await)
		if await.Err != nil {
			return id, await.Err
		}
	}
}

// tryBegin registers a new attempt of a transaction as running. If that must wait, it returns false,
// and an ID that has only the [Home] and the epoch.
func (t *Table) tryBegin(large bool) (id ID, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	id = ID{Home: t.partition, Epoch: t.epoch}
	if len(t.pauses) > 0 {
		return id, false
	}
	if large && t.holdsLarge() {
		return id, false
	}
	if large {
		t.runningLarge++
	}
	t.seq++
	id.Seq = t.seq
	t.running[id.Seq] = true
	return id, true
}

// end records that the coordinator of an attempt has stopped, and will append nothing more. From
// now on, [Table.Recover] may finish or release the intents that it has left.
func (t *Table) end(id ID, large bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.running, id.Seq)
	if large {
		t.runningLarge--
	}
	t.changed()
}
