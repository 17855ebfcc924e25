package txn

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// maxEvaluations limits how often a group runs while its scripts use new keys.
const maxEvaluations = 16

var (
	// errRetry ends an attempt that has written nothing, and has prepared the next one.
	errRetry = errors.New("the keys are contended")
	// errRequeue is like errRetry, but the next attempt belongs to another group.
	errRequeue = errors.New("the keys in the home are locked")
	// errWithdrawn ends a group that a member has left.
	errWithdrawn = api.Errorf(api.CodeUnavailable, "the request was cancelled, and was not executed")
)

// coordinator executes one group on the primary of its home.
type coordinator struct {
	table   *Table
	cluster Cluster
	group   *Group
	// requests are those of the group. They gain keys if their scripts use some that they have not declared.
	requests *command.Group
	// parts have the keys of the requests, in ascending order.
	parts []part

	// awaited are the partitions in which a lock waits for its turn. In the others it is only tried.
	waitsIn map[uint32]bool
	// probes are reads without keys, which the next attempt sends first.
	probes []*Step
	// locksHome is set if the keys of the home get an intent too.
	locksHome bool
	// evaluations counts the runs of the requests.
	evaluations int
}

// Coordinate executes a group whose home is the partition of the table. The members get their
// answers at the commit. Coordinate returns later, when the other partitions have their effects.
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

// makeAttempts returns the error of the first attempt that is final.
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

// transact makes one attempt, under an ID of its own. Without an error, the group has its answers.
// Only the error of [Decide] can mean that it may have been executed.
func (c *coordinator) transact() error {
	id, err := c.table.begin(c.cluster)
	if err != nil {
		return err
	}
	defer c.table.end(id)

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
		case decide.appended: // only the log of the home knows the outcome, so recovery takes over
			return decide.Err
		default:
			locks, err = c.afterRefusal(id, locks, decide.Err)
		}
	}
	c.finish(id, locks, nil, false)
	return err
}

// decide executes the requests on the home, with the keys that the locks have fetched.
func (c *coordinator) decide(id ID, locks []*Step) *Step {
	_, local := c.lockedParts()
	pages := &remotePages{cluster: c.cluster, errChanged: errUnlocked}
	s := decideStep(pages, id, c.requests, local, locks)
	s.group = c.group
	s.failsIfBusy = !c.waitsAtHome()
	c.evaluations++
	c.cluster.Do(s)
	if pages.failure != nil && s.Err != nil && !s.appended {
		s.Err = pages.failure // the group starts again, as after a lock that has failed
	}
	return s
}

// afterRefusal handles a [Decide] that has appended nothing. Without an error, it has added the locks
// for another one.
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
	if err := c.setRequests(c.requests.Extend(incomplete)); err != nil {
		return locks, err
	}
	return c.lockMore(id, locks)
}

// finish applies the shares, and releases all locks. Recovery repeats what fails.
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
		step.Lazy = lazy
		steps = append(steps, step)
	}
	c.table.finish(c.cluster, steps)
}

// begin registers a new attempt, after any pause.
func (t *Table) begin(cluster Cluster) (ID, error) {
	for {
		id, ok := t.tryBegin()
		if ok {
			return id, nil
		}
		await := newStep(Await, t.partition, id, nil, 0, nil)
		cluster.Do(await)
		if await.Err != nil {
			return id, await.Err
		}
	}
}

// tryBegin registers a new attempt, unless the home is paused. The ID has no Seq then.
func (t *Table) tryBegin() (id ID, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	id = ID{Home: t.partition, Epoch: t.epoch}
	if len(t.pauses) > 0 {
		return id, false
	}
	t.seq++
	id.Seq = t.seq
	t.running[id.Seq] = true
	return id, true
}

// end records that an attempt will append nothing more.
func (t *Table) end(id ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.running, id.Seq)
	t.changed()
}
