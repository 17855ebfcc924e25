package txn

import (
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// Group is the members that one transaction executes, in their order. Most groups have one member
// with one plan. The exported fields do not change after the start.
type Group struct {
	Members []*Member
	// Home is the partition that coordinates.
	Home uint32

	waitlist *Waitlist
	plan     *command.Plan
	// keys and bytes are the size of the members. ids are those of their plans.
	keys, bytes int
	ids         []api.RequestID

	// patient is set if all members need the partition for which the group may have to wait.
	patient bool

	// These fields need the lock of the waitlist. claims is set while later members wait for the
	// group. sealed is set when the members can no longer leave unexecuted.
	claims, sealed, ended bool
}

// takes reports whether a member fits into the group.
func (g *Group) takes(m *Member) bool {
	if g.keys+len(m.keys) > MaxGroupKeys || g.bytes+m.bytes > MaxGroupBytes {
		return false
	}
	for _, plan := range m.Plans {
		if plan.ID == nil {
			continue
		}
		// The home remembers the answer. A repetition must find that, so it waits for the next group.
		if len(g.ids) > 0 && g.Home != m.Home || slices.Contains(g.ids, *plan.ID) {
			return false
		}
	}
	return true
}

func (g *Group) add(m *Member) {
	m.group = g
	g.Members = append(g.Members, m)
	g.keys += len(m.keys)
	g.bytes += m.bytes
	for _, plan := range m.Plans {
		if plan.ID != nil {
			g.ids = append(g.ids, *plan.ID)
			g.Home = m.Home
		}
	}
}

// Patient reports whether the group waits for its locks until its deadline, and through failovers.
// Other groups give up early, because they would hold up requests that do not need that partition.
func (g *Group) Patient() bool { return g.patient }

// isPlain reports whether the group is one request that needs no [command.Group].
func (g *Group) isPlain() bool {
	first := g.Members[0]
	return len(g.Members) == 1 && len(first.Plans) == 1 && !first.Plans[0].Extends
}

// Plan returns the plan for all members. Only the task that has started with the group may call it.
func (g *Group) Plan() *command.Plan {
	if g.isPlain() {
		return g.Members[0].Plans[0]
	}
	if g.plan == nil {
		var plans []*command.Plan
		for _, m := range g.Members {
			plans = append(plans, m.Plans...)
		}
		g.plan = command.Group(plans)
	}
	return g.plan
}

// Deadline returns the time at which the last member gives up.
func (g *Group) Deadline() time.Time {
	byDeadline := func(a, b *Member) int { return a.Deadline.Compare(b.Deadline) }
	return slices.MaxFunc(g.Members, byDeadline).Deadline
}

// seal reports whether the effects of the group may be appended. They may not if a member has left,
// because its client was told that nothing was executed.
func (g *Group) seal() bool {
	g.waitlist.mu.Lock()
	defer g.waitlist.mu.Unlock()
	if !g.sealed {
		g.sealed = !slices.ContainsFunc(g.Members, func(m *Member) bool { return m.ended })
	}
	return g.sealed
}

// answer ends the group with one answer for each plan. If members wait for its keys, it keeps them
// until [Group.release]. Its own callers can then join those members with their next requests.
func (g *Group) answer(answers []command.Answer) (awaited bool) {
	w := g.waitlist
	w.mu.Lock()
	defer w.mu.Unlock()
	g.ended = true
	for _, m := range g.Members {
		m.finish(answers[:len(m.Plans)], nil)
		answers = answers[len(m.Plans):]
		awaited = awaited || w.isWanted(m.keys)
	}
	if !awaited {
		w.release(g)
	}
	return awaited
}

// release starts the members that wait for the keys of a group that has ended.
func (g *Group) release() {
	g.waitlist.mu.Lock()
	defer g.waitlist.mu.Unlock()
	g.waitlist.release(g)
}

// Fail ends the group with an error, unless it has ended. If the error proves that nothing was
// executed, it may concern only one of several members. So they start again in two halves.
func (g *Group) Fail(err error) {
	unknown := errors.Is(err, api.ErrOutcomeUnknown)
	g.end(func() {
		var again []*Member
		for _, m := range g.Members {
			if len(g.Members) == 1 || unknown && m.Writes() {
				m.finish(nil, err)
			} else {
				again = append(again, m)
			}
		}
		g.restart(again[:len(again)/2], g.patient)
		g.restart(again[len(again)/2:], g.patient)
	})
}

// failIn ends a group that has not got its locks in a partition. The members start again, and stay
// together only if they need the same keys there.
func (g *Group) failIn(partition uint32, err error) {
	if g.patient {
		g.Fail(err)
		return
	}
	g.end(func() {
		var needs []string // in the order of the members, so that a simulation can be repeated
		byNeed := map[string][]*Member{}
		for _, m := range g.Members {
			need := g.waitlist.keysIn(partition, m)
			if need != "" && len(m.Plans) > 1 { // the caller of a pipeline has a way without locks
				m.finish(nil, err)
				continue
			}
			if byNeed[need] == nil {
				needs = append(needs, need)
			}
			byNeed[need] = append(byNeed[need], m)
		}
		for _, need := range needs {
			// If no member has declared a key there, a script has found it.
			g.restart(byNeed[need], need != "" || len(byNeed[need]) == len(g.Members))
		}
	})
}

// restart starts another group with those of some members that have not left.
func (g *Group) restart(members []*Member, patient bool) {
	next := &Group{Home: g.Home, waitlist: g.waitlist, patient: patient}
	for _, m := range members {
		if !m.ended {
			next.add(m)
		}
	}
	if len(next.Members) == 1 {
		next.Home = next.Members[0].Home
	}
	if len(next.Members) > 0 {
		g.waitlist.start(next)
	}
}

// mayRequeue reports whether the group is one request that has not claimed the keys in its home.
func (g *Group) mayRequeue() bool { return g.claims && g.isPlain() && !g.Members[0].requeued }

// requeue ends such a group, and lets its member wait for all its keys. Each of many requests would
// otherwise lock the home for itself, and make the next ones do the same.
func (g *Group) requeue() {
	g.end(func() {
		m := g.Members[0]
		m.group = nil
		m.requeued = true
		g.waitlist.wait(m, 0)
	})
}

// end calls conclude under the lock of the waitlist, unless the group has ended. It then starts the
// members that wait for the keys.
func (g *Group) end(conclude func()) {
	w := g.waitlist
	w.mu.Lock()
	defer w.mu.Unlock()
	if !g.ended {
		g.ended = true
		conclude()
	}
	w.release(g)
}

// finish gives the member its result, unless it has left.
func (m *Member) finish(answers []command.Answer, err error) {
	if !m.ended {
		m.ended = true
		m.answers = answers
		m.err = err
		m.Wake()
	}
}
