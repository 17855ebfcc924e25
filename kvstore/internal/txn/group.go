package txn

import (
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// Group is the submissions that run as one transaction, and so share its locks and its commit.
// [command.Group] defines the word, and runs the commands. This type adds the callers that wait for
// the answers, and decides what becomes of each if the transaction fails.
//
// For example, while one "MSET a 1 b 1" holds its locks, three more clients send an MSET of a and
// b. The [Waitlist] makes one group of the three. It locks the keys once, runs the requests in the
// order of their arrival, and gives each client its own answer. Without such contention, a group
// has a single [Submission].
//
// The exported fields do not change once the group has started.
type Group struct {
	Submissions []*Submission
	// Home is the partition whose primary coordinates the transaction: see [Home].
	Home Home
	// Trace has the waits of the task that coordinates the group, and of the earlier groups that it continues.
	Trace trace.Helper

	waitlist *Waitlist
	// requests is the result of [Group.Requests], or nil before its first call.
	requests *command.Group
	// keys and bytes are the number of keys and the size of the requests in all submissions.
	keys, bytes int
	// ids are the request IDs of the requests that have one.
	ids []api.RequestID

	// patient is the result of [Group.Patient].
	patient bool

	// The mutex of the waitlist guards the remaining fields.

	// hasClaims is set while the waitlist holds back later submissions that want the group's keys:
	// see [Waitlist]. It is never set for a group from [Waitlist.StartAlone] or [Group.restart].
	hasClaims bool
	// sealed is set when the home is about to append the group's writes. A caller that gives up can
	// no longer prevent them: see [Group.seal].
	sealed bool
	// ended is set when each submission has got its result, or has been passed on to start again.
	ended bool
}

// accepts reports whether a submission may join the group. It must fit within the limits of size,
// and its request IDs must not conflict with those of the group.
func (g *Group) accepts(s *Submission) bool {
	if g.keys+len(s.keys) > MaxGroupKeys || g.bytes+s.bytes > MaxGroupBytes {
		return false
	}
	for _, request := range s.Requests {
		if request.ID == nil {
			continue
		}
		// The answer to a request with an ID is stored in its [Home], so that a repetition is not
		// executed again. A group has one home, so all such requests must have the same. And a
		// repetition must wait for a later group, because the answer is stored only at the commit.
		if len(g.ids) > 0 && g.Home != s.Home || slices.Contains(g.ids, *request.ID) {
			return false
		}
	}
	return true
}

// maxSharedKeys limits a group of gathered submissions. A larger one would gain little, and would more
// often meet the locks of another node's group.
const maxSharedKeys = 1024

// mayShare reports whether a submission may join the group, although they have no key in common.
func (g *Group) mayShare(s *Submission) bool {
	return s.shares && g.Submissions[0].shares && g.keys+len(s.keys) <= maxSharedKeys && g.accepts(s)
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

// Patient reports whether the group may wait for its locks until its deadline, and through
// failovers.
//
// A group from [Waitlist.Join] is not patient, and its [Cluster] gives up after about a second.
// Otherwise one unavailable partition would hold up all its requests, also those without a key
// there. The submissions that need this partition then start again in patient groups: see
// [Group.failIn]. A group from [Waitlist.StartAlone] is patient from the start.
func (g *Group) Patient() bool { return g.patient }

// isLone reports whether the group is a single request whose keys are all known in advance, so that
// no script can add undeclared ones.
func (g *Group) isLone() bool {
	first := g.Submissions[0]
	return len(g.Submissions) == 1 && len(first.Requests) == 1 && !first.Requests[0].Extends
}

// Requests returns the requests of all submissions, in order. It is not safe for concurrent use:
// only the task that coordinates the group may call it.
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

// Deadline returns the latest deadline of the submissions. Until then, a caller may wait for the
// group.
func (g *Group) Deadline() time.Time {
	byDeadline := func(a, b *Submission) int { return a.Deadline.Compare(b.Deadline) }
	return slices.MaxFunc(g.Submissions, byDeadline).Deadline
}

// seal is the point of no return: the [Home] calls it just before it appends the group's writes, and
// drops them if seal returns false. That happens if a caller has given up with [Waitlist.Leave],
// because its client was told that nothing was executed. A caller that gives up after a successful
// seal learns that its requests may be executed.
func (g *Group) seal() bool {
	g.waitlist.mu.Lock()
	defer g.waitlist.mu.Unlock()
	if !g.sealed {
		g.sealed = !slices.ContainsFunc(g.Submissions, func(s *Submission) bool { return s.ended })
	}
	return g.sealed
}

// answer ends a group that has committed, and hands each caller the answers to its requests. It
// reports whether other submissions wait for the group's keys.
//
// If so, the waitlist holds them back until [Group.release], which the coordinator calls after it
// has unlocked the keys. The callers that were just answered can meanwhile submit their next
// requests, and get into the same group as those that have waited.
func (g *Group) answer(answers []command.Response) (wanted bool) {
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

// release tells the waitlist that a group which has its answers has unlocked its keys too. That
// starts the submissions which wait for them.
func (g *Group) release() {
	g.waitlist.mu.Lock()
	defer g.waitlist.mu.Unlock()
	g.waitlist.release(g)
}

// Fail ends the group after an error, unless it has ended already. If it has one submission, that
// gets the error.
//
// With several, the error may be the fault of only one, for example of a request that is too large.
// So they start again as two groups of half the size, until the one at fault is alone. The
// exception is [api.ErrOutcomeUnknown]: the group may have committed, so the submissions that write
// get this error, and only the others start again. And all get [ErrBehindLarge], which they repeat.
// All get [command.ErrOverQuota] too: ever smaller groups would use up their time competing for the same locks.
func (g *Group) Fail(err error) {
	unknown := errors.Is(err, api.ErrOutcomeUnknown)
	g.end(func() {
		var again []*Submission
		for _, s := range g.Submissions {
			if len(g.Submissions) == 1 || IsBehindLarge(err) || command.IsOverQuota(err) || unknown && s.Writes() {
				s.finish(nil, err)
			} else {
				again = append(again, s)
			}
		}
		g.restart(again[:len(again)/2], g.patient)
		g.restart(again[len(again)/2:], g.patient)
	})
}

// failIn ends a group that could not lock or fetch its keys in one partition, for example because
// that has no primary. A group that is [Group.Patient] has waited as long as it may, and fails.
//
// Any other group is divided, so that the partition holds up only the requests that need it. The
// submissions without a key there start again as one group. Those with the same keys there start
// again together, as a patient group.
func (g *Group) failIn(partition uint32, err error) {
	// A single submission behind a large request would only lose more of its time, while a retry gets new time.
	if g.patient || len(g.Submissions) == 1 && IsBehindLarge(err) || command.IsOverQuota(err) {
		g.Fail(err)
		return
	}
	g.end(func() {
		// keySets has the keys of the map in a fixed order, so that a run of the simulator can be
		// repeated.
		var keySets []string
		byKeySet := map[string][]*Submission{}
		for _, s := range g.Submissions {
			keySet := g.waitlist.keysIn(partition, s)
			// A pipeline gets the error. Its caller then runs the requests one by one, so that only those
			// for this partition fail.
			if keySet != "" && len(s.Requests) > 1 {
				s.finish(nil, err)
				continue
			}
			if byKeySet[keySet] == nil {
				keySets = append(keySets, keySet)
			}
			byKeySet[keySet] = append(byKeySet[keySet], s)
		}
		for _, keySet := range keySets {
			// If no submission has declared a key in the partition, a script has used an undeclared one
			// there. The group cannot be divided then, and becomes patient as a whole.
			g.restart(byKeySet[keySet], keySet != "" || len(byKeySet[keySet]) == len(g.Submissions))
		}
	})
}

// restart starts some submissions of a failed group at once, as a new group. It leaves out those
// whose callers have given up.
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
		next.Trace.Continue(&g.Trace)
		g.waitlist.start(next)
	}
}

// mayRequeue reports whether [Group.requeue] is allowed. It is for a single request that has come
// through [Waitlist.Join], and only once.
func (g *Group) mayRequeue() bool { return g.hasClaims && g.isLone() && !g.Submissions[0].requeued }

// requeue ends a group of one request that has found keys in its [Home] locked, and puts the request first
// among the waiting submissions. Its next group will claim all its keys, also those in the home, which a
// single request normally does not: see [Waitlist]. So later requests for these keys wait in the
// waitlist, and then run together as one group.
//
// The alternative is to lock these keys with an intent. But the next request would then find them
// locked and do the same, and so would all that follow, each with commits of its own.
func (g *Group) requeue() {
	g.end(func() {
		s := g.Submissions[0]
		s.group = nil
		s.requeued = true
		g.waitlist.wait(s, 0)
	})
}

// end marks the group as ended, and calls conclude to give each submission its result or start it
// again. conclude runs under the mutex of the waitlist, and not at all if the group has ended
// before. In both cases, end then starts the submissions that wait for the group's keys.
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
