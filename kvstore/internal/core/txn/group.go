package txn

import (
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// Group is the submissions that one transaction executes, in their order. Most groups have one submission
// with one request. The exported fields do not change after the start.
type Group struct {
	Submissions []*Submission
	// Home is the partition that coordinates.
	Home uint32

	waitlist *Waitlist
	requests *command.Group
	// keys and bytes are the size of the submissions. ids are those of their requests.
	keys, bytes int
	ids         []api.RequestID

	// patient is set if all submissions need the partition for which the group may have to wait.
	patient bool

	// These fields need the lock of the waitlist. claims is set while later submissions wait for the
	// group. sealed is set when the submissions can no longer leave unexecuted.
	hasClaims, sealed, ended bool
}

// takes reports whether a submission fits into the group.
func (g *Group) accepts(s *Submission) bool {
	if g.keys+len(s.keys) > MaxGroupKeys || g.bytes+s.bytes > MaxGroupBytes {
		return false
	}
	for _, request := range s.Requests {
		if request.ID == nil {
			continue
		}
		// The home remembers the answer. A repetition must find that, so it waits for the next group.
		if len(g.ids) > 0 && g.Home != s.Home || slices.Contains(g.ids, *request.ID) {
			return false
		}
	}
	return true
}

func (g *Group) add(s *Submission) {
	s.group = g
	g.Submissions = append(g.Submissions, s)
	g.keys += len(s.keys)
	g.bytes += s.bytes
	for _, request := range s.Requests {
		if request.ID != nil {
			g.ids = append(g.ids, *request.ID)
			g.Home = s.Home
		}
	}
}

// Patient reports whether the group waits for its locks until its deadline, and through failovers.
// Other groups give up early, because they would hold up requests that do not need that partition.
func (g *Group) Patient() bool { return g.patient }

// isLone reports whether the group is a single request whose keys are all known.
func (g *Group) isLone() bool {
	first := g.Submissions[0]
	return len(g.Submissions) == 1 && len(first.Requests) == 1 && !first.Requests[0].Extends
}

// Requests returns the requests of all submissions, in order. Only the task that has started with the group may call it.
func (g *Group) Requests() *command.Group {
	if g.requests == nil {
		var all []*command.Request
		for _, s := range g.Submissions {
			all = append(all, s.Requests...)
		}
		g.requests = command.NewGroup(all...)
	}
	return g.requests
}

// Deadline returns the time at which the last submission gives up.
func (g *Group) Deadline() time.Time {
	byDeadline := func(a, b *Submission) int { return a.Deadline.Compare(b.Deadline) }
	return slices.MaxFunc(g.Submissions, byDeadline).Deadline
}

// seal reports whether the effects of the group may be appended. They may not if a submission has left,
// because its client was told that nothing was executed.
func (g *Group) seal() bool {
	g.waitlist.mu.Lock()
	defer g.waitlist.mu.Unlock()
	if !g.sealed {
		g.sealed = !slices.ContainsFunc(g.Submissions, func(s *Submission) bool { return s.ended })
	}
	return g.sealed
}

// answer ends the group with one answer for each request. If submissions wait for its keys, it keeps them
// until [Group.release]. Its own callers can then join those submissions with their next requests.
func (g *Group) answer(answers []command.Answer) (wanted bool) {
	w := g.waitlist
	w.mu.Lock()
	defer w.mu.Unlock()
	g.ended = true
	for _, s := range g.Submissions {
		s.finish(answers[:len(s.Requests)], nil)
		answers = answers[len(s.Requests):]
		wanted = wanted || w.isWanted(s.keys)
	}
	if !wanted {
		w.release(g)
	}
	return wanted
}

// release starts the submissions that wait for the keys of a group that has ended.
func (g *Group) release() {
	g.waitlist.mu.Lock()
	defer g.waitlist.mu.Unlock()
	g.waitlist.release(g)
}

// Fail ends the group with an error, unless it has ended. If the error proves that nothing was
// executed, it may concern only one of several submissions. So they start again in two halves.
func (g *Group) Fail(err error) {
	unknown := errors.Is(err, api.ErrOutcomeUnknown)
	g.end(func() {
		var again []*Submission
		for _, s := range g.Submissions {
			if len(g.Submissions) == 1 || unknown && s.Writes() {
				s.finish(nil, err)
			} else {
				again = append(again, s)
			}
		}
		g.restart(again[:len(again)/2], g.patient)
		g.restart(again[len(again)/2:], g.patient)
	})
}

// failIn ends a group that has not got its locks in a partition. The submissions start again, and stay
// together only if they need the same keys there.
func (g *Group) failIn(partition uint32, err error) {
	if g.patient {
		g.Fail(err)
		return
	}
	g.end(func() {
		var keySets []string // in the order of the submissions, so that a simulation can be repeated
		byKeySet := map[string][]*Submission{}
		for _, s := range g.Submissions {
			keySet := g.waitlist.keysIn(partition, s)
			if keySet != "" && len(s.Requests) > 1 { // the caller of a pipeline has a way without locks
				s.finish(nil, err)
				continue
			}
			if byKeySet[keySet] == nil {
				keySets = append(keySets, keySet)
			}
			byKeySet[keySet] = append(byKeySet[keySet], s)
		}
		for _, keySet := range keySets {
			// If no submission has declared a key there, a script has found it.
			g.restart(byKeySet[keySet], keySet != "" || len(byKeySet[keySet]) == len(g.Submissions))
		}
	})
}

// restart starts another group with those of some submissions that have not left.
func (g *Group) restart(submissions []*Submission, patient bool) {
	next := &Group{Home: g.Home, waitlist: g.waitlist, patient: patient}
	for _, s := range submissions {
		if !s.ended {
			next.add(s)
		}
	}
	if len(next.Submissions) == 1 {
		next.Home = next.Submissions[0].Home
	}
	if len(next.Submissions) > 0 {
		g.waitlist.start(next)
	}
}

// mayRequeue reports whether the group is one request that has not claimed the keys in its home.
func (g *Group) mayRequeue() bool { return g.hasClaims && g.isLone() && !g.Submissions[0].requeued }

// requeue ends such a group, and lets its submission wait for all its keys. Each of many requests would
// otherwise lock the home for itself, and make the next ones do the same.
func (g *Group) requeue() {
	g.end(func() {
		s := g.Submissions[0]
		s.group = nil
		s.requeued = true
		g.waitlist.wait(s, 0)
	})
}

// end calls conclude under the lock of the waitlist, unless the group has ended. It then starts the
// submissions that wait for the keys.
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
