package controlsim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/test/kit/schedule"
)

// The simulation runs whole clusters in simulated time. It uses the real state
// machine, and the real decisions of leaders and nodes. Raft, the network,
// clocks, disks and processes are simulated, and misbehave at random from one
// seed. All events are in one queue, ordered by true time. A node sees only its
// own clock, and there is no wall clock that could be set.

// simOptions are the options of a run.
type simOptions struct {
	seed uint64
	// nodes is the number of nodes. joiners of them start later.
	nodes, joiners       int
	partitions, replicas int
	// managed, volatile and reReplicate are as in [clusterkit.Options].
	managed, volatile bool
	reReplicate       time.Duration
	// removals lets operators remove nodes. Then no disks are lost, because
	// both together could cost Raft its quorum.
	removals bool
	// rollbacks restores disks to an earlier state.
	rollbacks bool
	// db gives the application a DB, and lets nodes lose their databases.
	db bool
	// companions report the ends of processes.
	companions bool
	// grows is Options.Grow. It also lets operators change MinInSync.
	grows bool
	// zones has one letter for the zone of each node. It is "" for a cluster without zones.
	zones string
	// faults is how long faults occur before all of them end.
	faults time.Duration
	// broken is a rule that this run breaks.
	broken simRule
	// log receives a readable line for each event.
	log func(string)
}

// simOptionsOf returns the options for a seed.
func simOptionsOf(seed uint64) simOptions {
	rng := rand.New(rand.NewPCG(seed, 1))
	o := simOptions{
		seed:       seed,
		nodes:      3 + rng.IntN(5),
		partitions: 1 + rng.IntN(4),
		replicas:   2 + rng.IntN(2),
		managed:    seed%2 == 0,
		volatile:   rng.IntN(5) == 0,
		removals:   rng.IntN(3) == 0,
		rollbacks:  seed%4 == 1,
		companions: seed/4%2 == 0,
		grows:      seed%3 == 0,
		faults:     8 * time.Second,
	}
	o.db = !o.managed && !o.volatile && seed/8%2 == 0
	if o.nodes > 3 {
		o.joiners = rng.IntN(2)
	}
	if rng.IntN(3) == 0 {
		o.reReplicate = 2 * time.Second
	}
	if rng.IntN(3) == 0 {
		// With these, the first voters are too many or badly spread.
		o.zones = []string{"abcaabc", "aaabcbc", "aabcaaa"}[rng.IntN(3)]
	}
	return o
}

// simResult is the result of a run.
type simResult struct {
	// violation is "" if every check passed.
	violation string
	// hash identifies the schedule.
	hash uint64
	// healed is how long it took until all partitions were served again.
	healed time.Duration
	// simCounts count events, so that tests can check that something happened.
	simCounts
}

type simCounts struct {
	elections, epochs, endings, handOvers, copies, crashes, pauses, wipes, rollbacks, goodbyes, cuts, orders, reports, acked, lost int
	// expiredDepartures counts the departures that the leader has ended.
	expiredDepartures int
	// rises and falls are those of MinInSync.
	rises, falls int
	// eligibleElections counts the primaries that were elected from outside the in-sync set.
	eligibleElections, lostDatabases int
}

// simEvent is a scheduled function. serial identifies it in the trace.
type simEvent struct {
	serial uint64
	do     func()
}

// simWorld is one cluster.
type simWorld struct {
	opt    simOptions
	rng    *rand.Rand
	now    time.Duration
	queue  schedule.Queue[simEvent]
	serial uint64
	trace  uint64
	raft   *simRaft
	nodes  []*simNode
	// cuts contains the time until which messages from one node to another are
	// lost.
	cuts    map[[2]int]time.Duration
	healing bool
	writes  []simWrites
	result  simResult
}

// simViolation is the panic value that ends a run.
type simViolation string

func (w *simWorld) violate(format string, args ...any) {
	panic(simViolation(fmt.Sprintf("at %v: ", w.now) + fmt.Sprintf(format, args...)))
}

// newSimWorld returns a world with all nodes. None of them is running.
func newSimWorld(opt simOptions) *simWorld {
	w := &simWorld{
		opt:    opt,
		rng:    rand.New(rand.NewPCG(opt.seed, 2)),
		cuts:   make(map[[2]int]time.Duration),
		writes: make([]simWrites, opt.partitions),
	}
	for i := range w.opt.nodes {
		w.nodes = append(w.nodes, newSimNode(w, i))
	}
	w.raft = newSimRaft(w)
	return w
}

// simulate runs one schedule.
func simulate(opt simOptions) (res simResult) {
	w := newSimWorld(opt)
	defer func() {
		if r := recover(); r != nil {
			v, ok := r.(simViolation)
			if !ok {
				panic(r)
			}
			w.result.violation = string(v)
			w.say("violation %s", v)
		}
		w.result.hash = w.trace
		res = w.result
	}()
	w.run()
	return w.result
}

func (w *simWorld) run() {
	for i, n := range w.nodes {
		if i < w.opt.nodes-w.opt.joiners {
			n.start()
		} else {
			w.after(w.between(0, w.opt.faults), n.start)
		}
	}
	w.after(w.between(0, 2*time.Second), w.nemesis)
	for i := range w.writes {
		w.after(w.between(0, time.Second), func() { w.write(i) })
	}
	w.runUntil(w.opt.faults, func() bool { return false })
	w.heal()
	healed := w.now
	// Delayed messages may still arrive, and the sessions that they held up may expire.
	w.runUntil(healed+simLongestDelay+lease.SessionTimeout(clusterkit.DefaultLeaseDuration), func() bool { return false })
	w.runUntil(healed+simLivenessBound, w.settled)
	w.checkSettled()
	w.result.healed = w.now - healed
	// The cluster must stay settled.
	w.runUntil(w.now+2*lease.SessionTimeout(clusterkit.DefaultLeaseDuration), func() bool { return false })
	w.checkSettled()
}

// runUntil runs events until end, or until done returns true. It runs the
// checks after each event. A lease may expire between two events, but no lease
// starts there.
func (w *simWorld) runUntil(end time.Duration, done func() bool) {
	look := w.now
	for w.queue.Due(end) {
		at, e := w.queue.Pop()
		w.now = at
		w.mix(uint64(at), e.serial)
		e.do()
		w.check()
		if w.now >= look {
			if done() {
				return
			}
			look = w.now + 50*time.Millisecond
		}
	}
	w.now = end
}

// after schedules do after d of true time.
func (w *simWorld) after(d time.Duration, do func()) {
	w.serial++
	w.queue.Push(w.now+d, simEvent{w.serial, do})
}

// between returns a random duration.
func (w *simWorld) between(lo, hi time.Duration) time.Duration {
	return lo + time.Duration(w.rng.Int64N(int64(hi-lo)+1))
}

func (w *simWorld) chance(p float64) bool { return w.rng.Float64() < p }

// mix adds the numbers to the hash of the schedule.
func (w *simWorld) mix(numbers ...uint64) {
	for _, x := range numbers {
		w.trace = (w.trace ^ x) * 0x100000001b3
		w.trace ^= w.trace >> 29
	}
}

// say writes a line to the log.
func (w *simWorld) say(format string, args ...any) {
	if w.opt.log != nil {
		w.opt.log(fmt.Sprintf("%12v ", w.now) + fmt.Sprintf(format, args...))
	}
}

// send delivers a message from one node to another. The message may be lost,
// late, or delivered twice, and other messages may overtake it. It is dropped
// if the target has no process. If the process is paused, the message waits.
func (w *simWorld) send(from, to *simNode, deliver func()) {
	if from == to {
		to.step(deliver)
		return
	}
	if w.isCut(from, to) {
		return
	}
	copies := 1
	if !w.healing {
		switch {
		case w.chance(0.01):
			return
		case w.chance(0.01):
			copies = 2
		}
	}
	for range copies {
		d := w.between(50*time.Microsecond, time.Millisecond)
		switch {
		case w.healing:
		case w.chance(0.02):
			d = w.between(0, 300*time.Millisecond)
		case w.chance(0.005):
			d = w.between(0, simLongestDelay)
		}
		w.after(d, func() { to.receive(deliver) })
	}
}

func (w *simWorld) isCut(from, to *simNode) bool { return w.now < w.cuts[[2]int{from.id, to.id}] }

// reach reports whether two running nodes can reach each other in both
// directions.
func (w *simWorld) reach(a, b *simNode) bool { return !w.isCut(a, b) && !w.isCut(b, a) }

// simCall sends a request to a node. done gets the response, or an error: the
// node was not reached, or the outcome is unknown. serve may run more than
// once. Only the first response counts, if it arrives before the timeout.
func simCall[A any](from, to *simNode, timeout time.Duration, serve func(reply func(A)), done func(A, error)) {
	w, process := from.w, from.process
	ended := false
	end := func(a A, err error) {
		if !ended && from.process == process {
			ended = true
			done(a, err)
		}
	}
	if !to.up && !w.isCut(from, to) && w.chance(0.9) {
		from.later(w.between(50*time.Microsecond, time.Millisecond), func() { end(*new(A), fault.ErrNoLeader) })
		return
	}
	w.send(from, to, func() {
		serve(func(a A) { w.send(to, from, func() { end(a, nil) }) })
	})
	from.sleep(timeout, func() { end(*new(A), fault.ErrUnknown) })
}

func simMembers(members []topology.Member) string {
	var out []string
	for _, c := range members {
		out = append(out, fmt.Sprintf("%s/%s/%d", c.Node, c.Store, c.Incarnation))
	}
	return strings.Join(out, " ")
}
