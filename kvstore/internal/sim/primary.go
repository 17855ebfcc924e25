package sim

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// lookAround is how often a waiting request looks at its node's role.
const lookAround = 100 * time.Millisecond

// primary is the shell around package txn in one process. It makes the calls of package node, in
// the same order. Other tasks can run wherever the real shell does not hold the lock of the log.
type primary struct {
	*node
	c           *cluster
	part        uint32
	bornProcess uint64

	table      *txn.Table
	recovering bool
	// latched has the keys that requests are evaluating, and blocked the tasks that wait for one.
	latched map[string]bool
	blocked []*task
	// queued are the requests that wait for keys, the earliest one first.
	queued []*txn.Waiter
	// sets counts the writes of each key, so that each absence has another word.
	sets map[string]int
}

// primaryOn returns the shell of the present process of a node.
func (c *cluster) primaryOn(n *node) *primary {
	p := c.primaries[n]
	if p == nil || p.bornProcess != n.process {
		p = &primary{node: n, c: c, part: uint32(slices.Index(c.parts, n.w)), bornProcess: n.process, latched: map[string]bool{}, sets: map[string]int{}}
		c.primaries[n] = p
	}
	return p
}

// Absence implements [command.Source].
func (p *primary) Absence(key []byte) string {
	return strconv.FormatUint(p.table.Epoch(), 10) + "-" + strconv.Itoa(p.sets[string(key)])
}

// transactions returns the table of the epoch in which the node serves, or nil.
func (p *primary) transactions() *txn.Table {
	epoch := p.servingEpoch()
	if epoch == 0 {
		return nil
	}
	if p.table == nil || p.table.Epoch() != epoch {
		p.table = txn.NewTable(p.part, epoch)
		keys := slices.Sorted(maps.Keys(p.items))
		p.c.rng.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
		for _, key := range keys {
			if key[0] != txn.IntentSpace && key[0] != txn.DecisionSpace {
				continue
			}
			if err := p.table.Load([]byte(key), p.items[key].Data, p.items[key].Version); err != nil {
				p.c.violate(Start, "partition %d: %v", p.part, err)
			}
		}
	}
	return p.table
}

func (p *primary) tick() {
	table := p.transactions()
	if table == nil || !table.Tick() || p.recovering {
		return
	}
	p.recovering = true
	p.c.spawn(p.node, func(t *task) {
		if committed := p.committed; p.servingEpoch() == table.Epoch() {
			t.preempt()
			table.Recover(&sender{task: t, deadline: p.c.now + p.c.trouble.patience, home: p}, committed)
		}
		p.recovering = false
	})
}

// serve executes the request of a client.
func (p *primary) serve(t *task, o *operation, deadline time.Duration) (replies []message.Reply, err error) {
	var r command.Plan
	if err := r.Parse(message.FromBatch(o.batch), nil); err != nil {
		p.c.violate(Start, "%+v is invalid: %v", o.batch, err)
	}
	if !r.Reserves && !slices.ContainsFunc(r.Keys, func(key []byte) bool { return partitionOf(key) != p.part }) {
		return p.execute(t, &r, nil, o, deadline)
	}
	table := p.transactions()
	if table == nil {
		return nil, errNotServing
	}
	// The coordinator has a task of its own, because it may go on after the answer.
	s, answered := &sender{deadline: deadline, home: p, op: o}, false
	answer := func(r []message.Reply, e error) {
		if !answered {
			replies, err, answered = r, e, true
			t.wake()
		}
	}
	p.c.spawn(t.node, func(own *task) {
		s.task = own
		own.preempt()
		early := answer
		if p.c.rng.IntN(2) == 0 {
			early = nil
		}
		result, failure := table.Coordinate(s, &r, partitionOf, early)
		s.echo()
		answer(result, failure)
	})
	t.await(forever, func() bool { return answered })
	switch {
	case errors.Is(err, errUnknown):
		p.c.count(undecided)
	case err != nil, !o.isRead():
	case s.locked:
		p.c.count(lockedReads)
	default:
		p.c.count(freeReads)
	}
	return replies, err
}

// execute executes a request on the keys of this partition, or a step. o is the operation of the
// client whose commands the request has, or nil.
func (p *primary) execute(t *task, r *command.Plan, step *txn.Step, o *operation, deadline time.Duration) ([]message.Reply, error) {
	table := p.transactions()
	if table == nil {
		return nil, errNotServing
	}
	if err := p.enter(t, table, r, step, deadline); err != nil {
		return nil, err
	}
	x, err := p.evaluate(t, table, r, step, o)
	p.unlatch(r)
	if err != nil {
		return nil, err
	}
	if !p.awaitCommit(t, x.After, step, deadline) {
		if x.OutcomeUnknown() {
			return nil, errUnknown
		}
		return nil, errNotServing
	}
	t.ambush(step, beforeAnswer)
	if x.IsRead() && !p.confirm(t, table.Epoch(), deadline) {
		return nil, errNotServing
	}
	if step != nil {
		return step.Answer(&x)
	}
	return x.Answer()
}

// enter waits until the table lets a request in. Without an error, the caller has the latches.
func (p *primary) enter(t *task, table *txn.Table, r *command.Plan, step *txn.Step, deadline time.Duration) error {
	c, woken := p.c, true
	w := &txn.Waiter{Plan: r, Step: step, Wake: func() {
		woken = true
		t.wake()
	}}
	defer func() {
		table.Leave(w)
		p.queued = slices.DeleteFunc(p.queued, func(other *txn.Waiter) bool { return other == w })
	}()
	for first := true; ; first = false {
		if !p.latch(t, r, deadline) {
			return errNotServing
		}
		if first && step == nil && table.Free() {
			return nil
		}
		ok, err := table.Enter(w)
		if ok {
			p.checkTurn(w, woken)
			return nil
		}
		p.unlatch(r)
		switch {
		case errors.Is(err, txn.ErrOtherEpoch):
			return errNotServing
		case err != nil:
			c.count(busyLocks)
			return err
		case first:
			c.count(waits)
			p.queued = append(p.queued, w)
		}
		woken = false
		t.await(min(deadline, c.now+lookAround), func() bool { return woken })
		if t.preempt(); c.now >= deadline || p.servingEpoch() != table.Epoch() {
			return errNotServing
		}
	}
}

// checkTurn checks a waiter that has entered in a calm run. The table must have woken it, and a lock
// must not pass an earlier request, unless it may have a reservation.
func (p *primary) checkTurn(w *txn.Waiter, woken bool) {
	c := p.c
	if !c.trouble.calm {
		return
	}
	if !woken {
		c.violate(Progress, "partition %d: a request for %q was not woken", p.part, w.Plan.Keys)
	}
	if w.Step == nil || w.Step.Kind != txn.Lock && w.Step.Kind != txn.TryLock || c.trouble.reserving > 0 {
		return
	}
	for _, earlier := range p.queued {
		if earlier == w {
			return
		}
		for _, key := range earlier.Plan.Keys {
			if hasKey(w.Plan.Keys, key) {
				c.violate(Progress, "partition %d: a lock passes an earlier request for %q", p.part, key)
			}
		}
	}
}

func (p *primary) latch(t *task, r *command.Plan, deadline time.Duration) bool {
	keys := r.Touched()
	for slices.ContainsFunc(keys, func(key []byte) bool { return p.latched[string(key)] }) {
		if p.blocked = append(p.blocked, t); !t.sleep(deadline) {
			return false
		}
	}
	for _, key := range keys {
		p.latched[string(key)] = true
	}
	return true
}

func (p *primary) unlatch(r *command.Plan) {
	for _, key := range r.Touched() {
		delete(p.latched, string(key))
	}
	for _, t := range p.blocked {
		t.wake()
	}
	p.blocked = nil
}

// evaluate evaluates a request and appends its effects.
func (p *primary) evaluate(t *task, table *txn.Table, r *command.Plan, step *txn.Step, o *operation) (execute.Execution, error) {
	for {
		x, err := new(execute.Evaluator).Evaluate(r, command.Time{Clock: p.expiryNow()}, &p.pending, p, nil)
		if err != nil {
			p.c.violate(Start, "partition %d cannot evaluate a request for %q: %v", p.part, r.Keys, err)
		}
		t.preempt()
		t.ambush(step, beforeAppend)
		if x.After == 0 && len(x.Effects()) == 0 && step == nil {
			return x, nil
		}
		if p.servingEpoch() != table.Epoch() {
			return x, errNotServing
		}
		writes := writesOf(x.Effects())
		if step != nil {
			table.Effects(step, &x)
			p.noteStep(step, &x)
		}
		if len(x.Effects()) == 0 {
			return x, nil
		}
		if x.Outdated(p.expiryNow()) {
			continue
		}
		at, err := p.replica.Propose(effect.Own(effect.Entry{Clock: p.expiryNow(), Effects: x.Effects()}))
		if err != nil {
			return x, errNotServing
		}
		p.pending.Appended(&x, at)
		for _, w := range writesOf(x.Effects()) {
			p.sets[w.key]++
		}
		if step != nil {
			table.Appended(step, at, &p.pending)
		}
		if replies, _ := x.Answer(); o != nil && x.OutcomeUnknown() {
			p.c.attempts = append(p.c.attempts, &attempt{op: o, home: p.part, at: at, writes: writes, results: message.Results(replies)})
		} else if step == nil || step.Kind != txn.Finish && step.Kind != txn.Decide {
			p.c.cleanups[place{p.part, at}] = true
		}
		return x, nil
	}
}

func (p *primary) noteStep(step *txn.Step, x *execute.Execution) {
	p.c.note("step", p.id, uint64(p.part), uint64(step.Kind), uint64(len(x.Effects())))
	switch {
	case step.Kind == txn.Inquire:
		p.c.count(inquiries)
	case step.Kind == txn.Finish && len(x.Effects()) == 0:
		p.c.count(idleFinishes)
	}
}

// awaitCommit reports whether an entry was committed before the deadline and the end of the role.
func (p *primary) awaitCommit(t *task, lsn uint64, step *txn.Step, deadline time.Duration) (committed bool) {
	if lsn <= p.committed {
		return true
	}
	ended := false
	p.wait(lsn, &request{
		node:    p.node,
		settled: func() { committed, ended = true, true; t.wake() },
		answer:  func([]api.Result, error) { ended = true; t.wake() },
	})
	t.ambush(step, beforeCommit)
	return t.await(deadline, func() bool { return ended }) && committed
}

// confirm reports whether the lease or the other replicas show that the epoch has lasted until now.
func (p *primary) confirm(t *task, epoch uint64, deadline time.Duration) (confirmed bool) {
	if p.c.trouble.falseLeases {
		return p.servingEpoch() == epoch
	}
	ended := false
	req := &request{node: p.node, epoch: epoch, answer: func(_ []api.Result, err error) {
		confirmed, ended = err == nil, true
		t.wake()
	}}
	req.cover()
	return t.await(deadline, func() bool { return ended }) && confirmed
}

// snapshot returns the committed state of a confirmed primary, and its LSN.
func (p *primary) snapshot(t *task, epoch uint64, deadline time.Duration) (items, uint64, error) {
	if epoch == 0 || p.servingEpoch() != epoch {
		return nil, 0, errNotServing
	}
	state, lsn := maps.Clone(p.items), p.committed
	if !p.confirm(t, epoch, deadline) {
		return nil, 0, errNotServing
	}
	return state, lsn, nil
}

// scan reads keys from a snapshot, behind a barrier.
func (p *primary) scan(t *task, o *operation, deadline time.Duration) ([]message.Reply, error) {
	table, clock := p.transactions(), p.expiryNow()
	if table == nil {
		return nil, errNotServing
	}
	if b := table.Barrier(func([]byte) bool { return true }, t.wake); b != nil {
		defer b.Close()
		if p.c.count(barriers); !t.await(deadline, b.Passed) {
			return nil, errNotServing
		}
	}
	if p.servingEpoch() != table.Epoch() || !p.awaitCommit(t, p.replica.Last().LSN, nil, deadline) {
		return nil, errNotServing
	}
	t.preempt()
	state, _, err := p.snapshot(t, table.Epoch(), deadline)
	if err != nil {
		return nil, err
	}
	var results []api.Result
	for i := range o.steps {
		key := command.UserKey(o.steps[i].Key)
		item := state[string(key)]
		if item.Expired(clock) {
			if err := p.deleteExpired(t, key, deadline); err != nil || p.servingEpoch() != table.Epoch() {
				return nil, errNotServing
			}
			item = command.Item{}
		}
		results = append(results, value(item)...)
	}
	return message.FromResults(results), nil
}

func (p *primary) deleteExpired(t *task, key []byte, deadline time.Duration) error {
	sweep := command.Sweep([][]byte{key})
	_, err := p.execute(t, &sweep, nil, nil, deadline)
	return err
}
