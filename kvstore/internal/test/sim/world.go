package sim

import (
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/schedule"
	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

// Options configure a run.
type Options struct {
	Seed uint64
	// Partitions, unless 0, is the number of partitions that run transactions.
	// Each has nodes of its own.
	Partitions int
	// Nodes is the number of nodes. MinInSync is the minimum number of in-sync
	// members, as in the control plane.
	Nodes, MinInSync int
	// Operator lets an operator change MinInSync and the number of copies during the faults.
	Operator bool
	// Faults is how long clients run under faults, before the cluster is healed
	// and checked.
	Faults  time.Duration
	Clients int
	// Trace, unless nil, receives a line for every event that is part of the hash
	// of the schedule.
	Trace io.Writer
}

// Result is the outcome of a run.
type Result struct {
	// Violation describes what went wrong, "" if every check passed. Failed is the
	// check that found it.
	Violation string
	Failed    Check
	// Hash identifies the schedule: equal seeds give equal hashes.
	Hash uint64
	// Counts shows whether the run has exercised the protocol.
	Counts Counts
}

// event is an action at a point in simulated time.
type event struct {
	// node is where the event happens, or nil if it happens outside the nodes. The
	// event is dropped if the node is down, and waits while the node is paused.
	node *node
	// process, unless 0, restricts the event to one process of the node.
	process uint64
	do      func()
}

// forever is later than the end of any run.
const forever = model.Forever

// timeline is the simulated time of a run. All its partitions share it.
type timeline struct {
	opt        Options
	rng        *rand.Rand
	now        time.Duration
	queue      schedule.Queue[event]
	coroutines schedule.Coroutines
	result     Result
}

func newTimeline(opt Options) *timeline {
	return &timeline{opt: opt, rng: rand.New(rand.NewPCG(opt.Seed, 0x9e3779b97f4a7c15)), result: Result{Hash: hashStart}}
}

// world is one partition in simulated time.
type world struct {
	*timeline
	// partition is the number of the partition in a run with transactions.
	partition uint32
	plan      plan
	network   network
	control   *control
	nodes     []*node
	clients   []*client
	units     []*unit
	ledger    ledger
	history   []*operation
	serving   map[uint64]*node // by epoch
	healing   bool
	// away is the node that stays away after the cluster has healed, or nil. apart
	// is true if that node runs, but reaches only the control plane.
	away  *node
	apart bool
}

func newWorld(t *timeline) *world { return &world{timeline: t, serving: map[uint64]*node{}} }

// Check names a property that every run must have.
type Check string

// The checks.
const (
	// Agreement: an entry that one replica has committed is committed by all, and
	// never changes.
	Agreement Check = "agreement"
	// Copies: an entry is on at least MinInSync disks when it is committed.
	Copies Check = "copies"
	// OnePrimary: no two nodes serve one epoch.
	OnePrimary Check = "one primary"
	// Start: a process can always start from what is on its disk, and run its requests.
	Start Check = "start"
	// Recovery: after all faults have ended, the partition serves, and all members
	// that are present are in-sync and have all data.
	Recovery Check = "recovery"
	// Equality: at the end, all replicas hold the committed data.
	Equality Check = "equality"
	// Linearizability: each unit's history is linearizable.
	Linearizability Check = "linearizability"
	// Certainty: an operation that was reported as not executed has no effect.
	Certainty Check = "certainty"
	// Versions: a version of a key has one value.
	Versions Check = "versions"
	// Rest: messages do not cause an ever growing number of further messages.
	Rest Check = "rest"

	// Serializability: the history of all keys is strictly serializable.
	Serializability Check = "serializability"
	// Atomicity: the committed logs have all writes of a request once, or none.
	Atomicity Check = "atomicity"
	// Expiry: a value is deleted for its age only when it has expired and is not locked. No copy shows
	// it after it has expired on the primary.
	Expiry Check = "expiry"
	// Repetition: a request with an ID always gets the same answer.
	Repetition Check = "repetition"
	// Backups: snapshots between transactions have no part of one, and those with
	// equal marks have the same transactions.
	Backups Check = "backups"
	// Release: in a healed cluster, no intent or decision lasts three seconds, and
	// all keys can be written.
	Release Check = "release"
	// Progress: without faults, no request times out, misses a wake-up, or is
	// passed by a later lock.
	Progress Check = "progress"
)

// violation is the panic value that ends a run. Run recovers it.
type violation struct {
	check Check
	text  string
}

func (w *world) violate(check Check, format string, args ...any) {
	panic(violation{check, fmt.Sprintf("%s, at %v: ", check, w.now) + fmt.Sprintf(format, args...)})
}

// Run simulates one schedule and checks the result.
func Run(opt Options) (res Result) {
	w := newWorld(newTimeline(opt))
	defer w.coroutines.Stop()
	defer func() {
		if r := recover(); r != nil {
			v, ok := r.(violation)
			if !ok {
				panic(r)
			}
			w.result.Failed, w.result.Violation = v.check, v.text
		}
		res = w.result
	}()
	if opt.Partitions > 0 {
		newCluster(w).run()
	} else {
		w.run()
	}
	return w.result
}

// boot starts the control plane and the nodes.
func (w *world) boot() {
	w.control = newControl(w)
	for i := range w.opt.Nodes {
		w.nodes = append(w.nodes, newNode(w, i))
	}
	w.control.bootstrap()
	for _, n := range w.nodes {
		n.start()
	}
}

func (w *world) run() {
	w.plan = w.drawPlan()
	w.units = w.drawUnits()
	w.boot()
	for i := range w.opt.Clients {
		c := newClient(w, i)
		w.clients = append(w.clients, c)
		w.after(w.between(0, thinking), c.act)
	}
	w.after(w.between(0, w.plan.every), w.nemesis)
	w.browse()
	if w.opt.Operator {
		w.after(w.between(0, time.Second), w.operate)
	}
	w.runUntil(w.opt.Faults)
	w.heal()
	w.settle()
	w.checkReaders()
	w.readEverything()
	w.checkEnd()
}

// maxEvents is the number of events after which a run fails. Correct runs stay
// far below it.
const maxEvents = 300_000

// runUntil runs all events up to end.
func (w *world) runUntil(end time.Duration) {
	for w.queue.Due(end) {
		at, e := w.queue.Pop()
		w.now = at
		if w.queue.Pushed() > maxEvents {
			w.violate(Rest, "%d events: messages cause ever more messages", w.queue.Pushed())
		}
		w.mix(uint64(at))
		n := e.node
		switch {
		case n == nil:
			e.do()
		case !n.up || e.process != 0 && e.process != n.process:
		case w.now < n.paused:
			e.process = n.process
			w.queue.Push(n.paused, e)
		default:
			e.do()
			n.drain()
		}
	}
	w.now = end
}

// after schedules do to run after d.
func (w *world) after(d time.Duration, do func()) { w.queue.Push(w.now+d, event{do: do}) }

// between draws a duration from lo to hi.
func (w *world) between(lo, hi time.Duration) time.Duration {
	return lo + time.Duration(w.rng.Int64N(int64(hi-lo)+1))
}

func (w *world) chance(p float64) bool { return p > 0 && w.rng.Float64() < p }

// pick draws one of the values.
func pick[T any](w *world, values ...T) T { return values[w.rng.IntN(len(values))] }
