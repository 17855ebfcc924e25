package virtual

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// episode is a few faults that overlap. It begins and ends with a healthy cluster.
//
// Invariant: at most one node loses writes, and each key keeps an intact copy. So the cluster must lose nothing.
type episode struct {
	*campaign
	// taken has the nodes whose process or membership a fault controls.
	taken []string
	// lossy is set once a node has lost data.
	lossy bool
	// wrongClock is set while a node has a wrong time of day.
	wrongClock bool
	// endings end the faults, in any order.
	endings []step
	// repairs come when the cluster serves again: they end the faults that it must tolerate, and
	// complete what an operator has begun.
	repairs []step
	// absent are the nodes that stay away until the repairs.
	absent []string
	// target, if set, is the next node to be chosen for a fault.
	target string
	// corrupted are the partitions in which bits have flipped.
	corrupted []int
	// leaving are the nodes that may have been removed already, and so may end.
	leaving []string
	// allowMoves ends the check that all replicas stay in their places.
	allowMoves func()
}

// step is something that the story tells.
type step struct {
	what string
	do   func()
}

// runEpisode injects faults, ends them, and judges progress. The last episode also ends the load.
func (c *campaign) runEpisode(last bool) {
	e := &episode{campaign: c, allowMoves: c.watchPlacement()}
	defer e.allowMoves()
	began := time.Now()
	defer func() { c.troubledFor += time.Since(began) }()
	e.beginFaults()
	<-time.After(oneOf(c.rng, 20*time.Millisecond, 400*time.Millisecond, 1200*time.Millisecond, 2500*time.Millisecond, 7*time.Second))
	c.rng.Shuffle(len(e.endings), func(i, j int) { e.endings[i], e.endings[j] = e.endings[j], e.endings[i] })
	for _, ending := range e.endings {
		e.perform(ending)
		<-time.After(between(c.rng, 0, 300*time.Millisecond))
	}
	c.restoreLinksAndDisks()
	c.story.tell("the faults are over")

	served, cancel := context.WithTimeout(c.t.Context(), servedWithin)
	defer cancel()
	if last {
		c.stopLoading()
	}
	e.demandService(served)
	if last {
		c.recorded.finish(served, c.cluster.Store(e.serving()[0]).Client())
	}
	for _, repair := range e.repairs {
		e.perform(repair)
	}
	e.demandHealth()
	for _, partition := range e.corrupted {
		e.demandRepair(partition)
	}
}

// beginFaults begins one to three faults. Some faults need a cluster without others.
func (e *episode) beginFaults() {
	table := faults()
	if e.shape.compound {
		table = compoundFaults()
	}
	first := e.chooseFault(table, true)
	e.inject(first)
	if first.alone {
		return
	}
	for range oneOf(e.rng, 0, 1, 1, 2) {
		<-time.After(oneOf(e.rng, 0, between(e.rng, 0, 100*time.Millisecond), between(e.rng, 0, 3*time.Second)))
		e.inject(e.chooseFault(faults(), false))
	}
}

func (e *episode) inject(f fault) {
	if f.movesData {
		e.allowMoves()
	}
	f.begin(e)
}

func (e *episode) chooseFault(table []fault, first bool) fault {
	var tickets []fault
	for _, f := range table {
		if (first || !f.alone) && (f.possible == nil || f.possible(e)) {
			tickets = append(tickets, slices.Repeat([]fault{f}, f.weight)...)
		}
	}
	return oneOf(e.rng, tickets...)
}

// perform takes a step in the middle of a burst of requests.
func (e *episode) perform(s step) {
	e.pulse.beat()
	<-time.After(between(e.rng, 0, burstTime))
	e.story.tell("%s", s.what)
	s.do()
}

// now performs a step. later performs it when the faults end, and afterService when the cluster serves.
func (e *episode) now(what string, do func())   { e.perform(step{what, do}) }
func (e *episode) later(what string, do func()) { e.endings = append(e.endings, step{what, do}) }
func (e *episode) afterService(what string, do func()) {
	e.repairs = append(e.repairs, step{what, do})
}

// strike injects a fault of package nemesis as a step, and returns the step that heals it.
func (e *episode) strike(fault string, ids ...string) (heal step) {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = e.name(id)
	}
	e.now(fault+" on "+list(names), func() { heal.do = e.injectAtOnce(fault, ids...) })
	heal.what = "heal " + fault + " on " + list(ids)
	return heal
}

// strikeUntilEnd is like strike, and heals the fault when the faults end.
func (e *episode) strikeUntilEnd(fault string, ids ...string) {
	e.endings = append(e.endings, e.strike(fault, ids...))
}

// bounce injects a fault and heals it in the same step.
func (e *episode) bounce(fault, id string) {
	e.now(fault+" on "+e.name(id)+", healed at once", func() {
		heal := e.injectAtOnce(fault, id)
		heal()
	})
}

func (e *episode) injectAtOnce(fault string, ids ...string) (heal func()) {
	injector := nemesis.Injector{Driver: driver{e}, Random: e.rng, Note: e.story.tell}
	end, err := injector.Inject(e.t.Context(), fault, ids...)
	if err != nil {
		e.t.Fatal(err)
	}
	return func() {
		if err := end(e.t.Context()); err != nil {
			e.t.Fatal(err)
		}
	}
}

// free returns the members that no fault has taken.
func (e *episode) free() []string {
	return slices.DeleteFunc(e.running(), func(id string) bool { return slices.Contains(e.taken, id) })
}

// isExcused reports whether a node need not serve when the faults are over.
func (e *episode) isExcused(id string) bool {
	return slices.Contains(e.absent, id) || slices.Contains(e.leaving, id)
}

// serving returns the nodes that must serve when the faults are over.
func (e *episode) serving() []string { return slices.DeleteFunc(e.running(), e.isExcused) }

// choose returns one of some nodes. It prefers the target, and then the Raft leader.
func (e *episode) choose(ids []string) string {
	if target := e.target; slices.Contains(ids, target) {
		e.target = ""
		return target
	}
	random := oneOf(e.rng, ids...)
	wantsLeader := e.rng.IntN(5) < 2
	if leader := e.cluster.CurrentLeader(); wantsLeader && slices.Contains(ids, leader) {
		return leader
	}
	return random
}

// anyNode returns a member, which another fault may have too.
func (e *episode) anyNode() string { return e.choose(e.members) }

// otherNode returns a member besides one.
func (e *episode) otherNode(id string) string {
	return e.choose(without(e.members, id))
}

// take returns a free node, which no other fault will stop, start or remove.
func (e *episode) take() string {
	id := e.choose(e.free())
	e.taken = append(e.taken, id)
	return id
}

// name returns the ID of a node for the story, with its role.
func (e *episode) name(id string) string {
	if id == e.cluster.CurrentLeader() {
		return id + " (the leader)"
	}
	return id
}

// operate makes a change through a node that runs, as an operator would. It avoids one node.
func (e *episode) operate(avoid string, timeout time.Duration, change func(context.Context, *clusterkit.ClusterKit) error) error {
	var through []string
	for _, id := range e.running() {
		if id != avoid && !e.isExcused(id) && !e.process(id).foreign {
			through = append(through, id)
		}
	}
	if len(through) == 0 {
		return fmt.Errorf("no node runs besides %s", avoid)
	}
	ctx, cancel := context.WithTimeout(e.t.Context(), timeout)
	defer cancel()
	return change(ctx, e.cluster.Node(through[e.turn()%len(through)]))
}

// turn returns a number that changes with time. It takes none from rng, because the number of an
// operator's attempts differs between runs of a seed.
func (e *episode) turn() int { return int(time.Now().UnixMilli() / 100) }

// insist repeats a change until it succeeds. The cluster must be able to make it.
func (e *episode) insist(avoid string, change func(context.Context, *clusterkit.ClusterKit) error) {
	err := await.Poll(healthyWithin, func() error { return e.operate(avoid, servedWithin, change) })
	if err != nil {
		e.fail(Unhealthy, "the operator", "the change still fails after %s: %v", healthyWithin, err)
	}
}

// restart starts a node again, which must not refuse.
func (e *episode) restart(id string) {
	if err := e.cluster.TryRestart(id); err != nil {
		e.fail(check.Crashed, id, "it does not start: %v", err)
	}
}

// fail records a finding after which the campaign cannot go on.
func (e *episode) fail(kind check.Kind, subject, format string, args ...any) {
	e.story.found(kind, subject, format, args...)
	e.t.FailNow()
}

// without returns a copy of ids that lacks one of them.
func without(ids []string, id string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(other string) bool { return other == id })
}

func list(ids []string) string { return strings.Join(ids, ", ") }
