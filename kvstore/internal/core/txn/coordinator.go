package txn

import (
	"cmp"
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Cluster executes steps for one caller.
type Cluster interface {
	// Do executes the steps at the same time, each on the primary of its partition. It returns when
	// it has called [Step.Answered] for each. It may repeat steps that are not [Kind.Local].
	Do(steps ...*Step)
}

// coordinator executes one plan on the primary of its home.
type coordinator struct {
	table   *Table
	cluster Cluster
	plan    *command.Plan
	early   func([]message.Reply, error)
	// parts are in ascending order. The last one is the home.
	parts []part
}

// part has the keys of a request in one partition.
type part struct {
	partition uint32
	wants     []command.State
}

// errRetry ends an attempt that has written nothing, and that a slower method can replace.
var errRetry = errors.New("the keys are contended")

// Coordinate executes a request whose home, the highest partition of its keys, is that of the
// table. The errors are those of the commands and of the steps. Only that of [Decide] can mean that
// the request may have been executed.
//
// early may be nil. Otherwise a write passes its result to it after the commit, before the other
// partitions have finished.
func (t *Table) Coordinate(
	cluster Cluster,
	plan *command.Plan,
	partitionOf func(key []byte) uint32,
	early func([]message.Reply, error),
) ([]message.Reply, error) {
	wants := plan.Wants()
	if err := checkSize(wants); err != nil {
		return nil, err
	}
	c := coordinator{
		table:   t,
		cluster: cluster,
		plan:    plan,
		early:   early,
		parts:   divide(wants, partitionOf),
	}
	if plan.Reserves {
		return c.reserve()
	}
	replies, err := c.tryFast()
	if errors.Is(err, errRetry) {
		return c.transact(c.lockInOrder)
	}
	return replies, err
}

// divide groups keys by their partitions, in ascending order.
func divide(wants []command.State, partitionOf func(key []byte) uint32) []part {
	compare := func(p part, id uint32) int { return cmp.Compare(p.partition, id) }
	var parts []part
	for _, want := range wants {
		id := partitionOf(want.Key[1:])
		i, found := slices.BinarySearchFunc(parts, id, compare)
		if !found {
			parts = slices.Insert(parts, i, part{partition: id})
		}
		parts[i].wants = append(parts[i].wants, want)
	}
	return parts
}

// tryFast executes the plan by a method that asks all partitions at once. It returns errRetry if
// the keys are contended, or if no such method fits.
func (c *coordinator) tryFast() ([]message.Reply, error) {
	if !c.plan.Writes {
		return c.read()
	}
	// One lock is as fast in order, and a failed try would use up the reservations.
	if len(c.others()) <= 1 || c.table.hasReserved(c.plan) {
		return nil, errRetry
	}
	return c.transact(c.tryLocks)
}

// maxKeys and maxKeyBytes limit the different keys of a transaction, so that a participant can
// always log the deletion of all. It could not release its keys otherwise.
const (
	maxKeys     = 10_000
	maxKeyBytes = api.MaxBatchBytes
)

func checkSize(wants []command.State) error {
	size := 0
	for i := range wants {
		size += len(wants[i].Key) - 1
	}
	if len(wants) > maxKeys || size > maxKeyBytes {
		return api.Errorf(api.CodeTooLarge, "commands: the transaction has %d keys with %d bytes of names, at most %d keys and %d bytes are allowed: use smaller transactions",
			len(wants), size, maxKeys, maxKeyBytes)
	}
	return nil
}

// others returns the parts without that of the home.
func (c *coordinator) others() []part { return c.parts[:len(c.parts)-1] }

// step returns a step that fetches the keys of a part.
func (c *coordinator) step(kind Kind, id ID, p part, budget int) *Step {
	needs := c.plan
	if kind == Read {
		needs = nil
	}
	s := newStep(kind, p.partition, id, slices.Clone(p.wants), budget, needs)
	s.owner = c.plan.Owner() // a read ends a reservation too
	return s
}

// fetchAtOnce sends a step to each other partition, with an equal share of the budget.
func (c *coordinator) fetchAtOnce(kind Kind, id ID) []*Step {
	var steps []*Step
	for _, p := range c.others() {
		steps = append(steps, c.step(kind, id, p, command.MaxAnswerBytes/len(c.others())))
	}
	c.cluster.Do(steps...)
	return steps
}

// read executes a request without locks. The result counts if no key of another partition has
// changed from before the evaluation until after it.
func (c *coordinator) read() ([]message.Reply, error) {
	reads, err := c.readOthers()
	if err != nil {
		return nil, err
	}
	decide := c.decide(ID{Home: c.table.partition, Epoch: c.table.epoch}, reads)
	if !decide.answered {
		return nil, decide.Err
	}
	if err := c.validate(reads); err != nil {
		return nil, err
	}
	if len(decide.shares) > 0 { // a value has expired meanwhile, and must be deleted first
		return nil, errRetry
	}
	return decide.replies, decide.Err
}

// readOthers fetches the keys of the other partitions. It asks a partition again, with the unused
// budget of the others, if its share of the budget was too small.
func (c *coordinator) readOthers() ([]*Step, error) {
	reads := c.fetchAtOnce(Read, ID{})
	for i, s := range reads {
		if s.Err == nil && s.skipped() {
			budget := command.MaxAnswerBytes - fetched(reads) + s.fetched()
			reads[i] = c.step(Read, ID{}, c.parts[i], budget)
			c.cluster.Do(reads[i])
		}
		if err := reads[i].Err; err != nil {
			return nil, err
		}
	}
	return reads, nil
}

// validate fetches the versions of the keys again. It returns errRetry if one has changed.
func (c *coordinator) validate(before []*Step) error {
	after := make([]*Step, len(before))
	for i, s := range before {
		heads := make([]command.State, len(s.states))
		for k := range heads {
			heads[k] = command.State{Key: s.states[k].Key, Depth: command.Head}
		}
		after[i] = newStep(Read, s.Partition, ID{}, heads, 0, nil)
	}
	c.cluster.Do(after...)
	for i, s := range after {
		if s.Err != nil {
			return s.Err
		}
		if !slices.EqualFunc(s.states, before[i].states, unchanged) {
			return errRetry
		}
	}
	return nil
}

func unchanged(a, b command.State) bool { return a.Version == b.Version && a.Absence == b.Absence }

// transact makes one attempt with locks, under an ID of its own.
func (c *coordinator) transact(lock func(ID) ([]*Step, error)) ([]message.Reply, error) {
	id, err := c.table.begin(c.cluster)
	if err != nil {
		return nil, err
	}
	defer c.table.end(id)
	locks, err := lock(id)
	if err != nil {
		c.finish(id, locks, nil)
		return nil, err
	}
	decide := c.decide(id, locks)
	switch {
	case decide.answered:
		if c.early != nil && c.plan.Writes {
			c.early(decide.replies, decide.Err)
		}
		c.finish(id, locks, decide.shares)
	case !decide.appended:
		c.finish(id, locks, nil)
	default: // only the log of the home knows the outcome, so recovery takes over
	}
	return decide.replies, decide.Err
}

// tryLocks takes all locks at once. It waits for none, so it cannot be part of a deadlock.
func (c *coordinator) tryLocks(id ID) ([]*Step, error) {
	locks := c.fetchAtOnce(TryLock, id)
	if slices.ContainsFunc(locks, func(s *Step) bool { return s.Err != nil || s.skipped() }) {
		return locks, errRetry
	}
	return locks, nil
}

// lockInOrder takes the locks in the ascending order of the partitions.
func (c *coordinator) lockInOrder(id ID) (locks []*Step, err error) {
	budget := command.MaxAnswerBytes
	for _, p := range c.others() {
		s := c.step(Lock, id, p, budget)
		c.cluster.Do(s)
		if s.Err != nil {
			return locks, s.Err
		}
		locks = append(locks, s)
		budget -= s.fetched()
	}
	return locks, nil
}

// decide executes the request on the home, with the keys that some steps have fetched.
func (c *coordinator) decide(id ID, fetches []*Step) *Step {
	plan := *c.plan
	plan.Remote = make(map[string]*command.Remote, len(plan.Keys))
	for _, s := range fetches {
		for i := range s.states {
			name := string(s.states[i].Key[1:])
			remote := plan.Remote[name]
			if remote == nil {
				remote = &command.Remote{Partition: s.Partition, Version: s.at}
				plan.Remote[name] = remote
			}
			remote.States = append(remote.States, &s.states[i])
		}
	}
	s := &Step{Kind: Decide, Partition: c.table.partition, Plan: &plan, id: id}
	c.cluster.Do(s)
	return s
}

// finish applies the shares, and releases all locks. Recovery repeats what fails.
func (c *coordinator) finish(id ID, locks []*Step, shares []share) {
	var steps []*Step
	for _, lock := range locks {
		if lock.Err != nil {
			continue
		}
		s := share{partition: lock.Partition, intent: lock.at}
		if i := indexOfShare(shares, lock.Partition); i >= 0 {
			s = shares[i]
		}
		steps = append(steps, s.finish(id))
	}
	c.table.finish(c.cluster, steps)
}

// reserve reserves the keys in the order in which locks are taken. Then it renews all, because the
// first ones may be about to end.
func (c *coordinator) reserve() ([]message.Reply, error) {
	steps := make([]*Step, len(c.parts))
	for i, p := range c.parts {
		steps[i] = newStep(Reserve, p.partition, ID{}, p.wants, 0, nil)
		steps[i].owner = c.plan.Owner()
		c.cluster.Do(steps[i])
		if steps[i].Err != nil {
			return nil, steps[i].Err
		}
	}
	c.cluster.Do(steps[:len(steps)-1]...)
	return c.plan.Reserved(), nil
}

// skipped reports whether the answer lacks a value that did not fit into the budget.
func (s *Step) skipped() bool {
	return slices.ContainsFunc(s.states, func(s command.State) bool { return s.Skipped })
}

// fetched returns the size of the values in the answer.
func (s *Step) fetched() (bytes int) {
	for i := range s.states {
		bytes += len(s.states[i].Data)
	}
	return bytes
}

func fetched(steps []*Step) (bytes int) {
	for _, s := range steps {
		bytes += s.fetched()
	}
	return bytes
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
