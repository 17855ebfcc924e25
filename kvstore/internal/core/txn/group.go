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

	// These fields need the lock of the waitlist. claims is set if the waitlist has the keys as claimed.
	// sealed is set when the members can no longer leave unexecuted.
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

// Shared reports whether the group has more than one plain request. Each of them has another way
// to go on, so such a group does not wait long for a partition.
func (g *Group) Shared() bool {
	first := g.Members[0]
	return len(g.Members) > 1 || len(first.Plans) > 1 || first.Plans[0].Extends
}

// Plan returns the plan for all members. Only the task that has started with the group may call it.
func (g *Group) Plan() *command.Plan {
	if !g.Shared() {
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

// answer ends the group with one answer for each plan.
func (g *Group) answer(answers []command.Answer) {
	g.end(func(m *Member) {
		own := answers[:len(m.Plans)]
		answers = answers[len(own):]
		m.finish(own, nil)
	})
}

// Fail ends the group with an error, unless it has ended. If the error proves that nothing was
// executed, it may concern only one of several members. So each of them starts again alone.
func (g *Group) Fail(err error) {
	unknown := errors.Is(err, api.ErrOutcomeUnknown)
	g.end(func(m *Member) {
		switch {
		case len(g.Members) == 1, unknown && m.Writes():
			m.finish(nil, err)
		case !m.ended:
			g.waitlist.startAlone(m)
		}
	})
}

// end calls f for each member, and starts the members that wait for the keys.
func (g *Group) end(f func(*Member)) {
	w := g.waitlist
	w.mu.Lock()
	defer w.mu.Unlock()
	if g.ended {
		return
	}
	g.ended = true
	awaited := false
	for _, m := range g.Members {
		f(m)
		if g.claims {
			awaited = w.release(m.keys) || awaited
		}
	}
	if awaited {
		w.regroup()
	}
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
