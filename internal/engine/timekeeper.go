package engine

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine/clocksync"
	"github.com/skshohagmiah/clusterkit/internal/peer"
)

const (
	// clockPath is where a node shows its clocks to the others.
	clockPath = Path + "clock"
	// clockTimeout limits a request, and so the error of a reading. It is less than
	// [clocksync.Tolerance].
	clockTimeout = time.Second
	// The pause between two rounds doubles from minClockPause to clockPause. In a large cluster,
	// it grows to clockPausePerNode for each node.
	minClockPause     = 20 * time.Millisecond
	clockPause        = time.Second
	clockPausePerNode = 100 * time.Millisecond
)

// clockCall reads the clocks of another node. The question is the UUID of the caller's cluster.
var clockCall = peer.Endpoint[string, clocksync.Reading]{
	Method:      http.MethodGet,
	Path:        clockPath,
	URL:         func(cluster string) string { return clockPath + "?cluster=" + cluster },
	ParseURL:    func(req *http.Request) (string, error) { return req.URL.Query().Get("cluster"), nil },
	Answer:      peer.JSON[clocksync.Reading](),
	ContentType: "application/json",
	Timeout:     clockTimeout,
	Lane:        peer.Control,
}

// timekeeper sets the [Clock] of a node. It reads the clocks of all nodes in rounds, and
// package clocksync decides.
type timekeeper struct {
	node      *Node
	tracksDay bool
	file      clockFile
	// loaded is the record that the file had at the start. sinceLoaded continues its time, and
	// firstWall continues the wall clock from the start.
	loaded                 clocksync.Record
	sinceLoaded, firstWall SteadyClock

	members  atomic.Pointer[clusterkit.Map]
	wake     chan struct{} // one slot
	problems atomic.Pointer[[]clocksync.Problem]

	// Only the goroutine of run uses these.
	began      clocksync.Micros
	written    clocksync.Record
	unwritable bool
}

// newTimekeeper returns the timekeeper of a node that has recovered its replicas.
func newTimekeeper(n *Node, opts Options) *timekeeper {
	k := &timekeeper{
		node: n, tracksDay: opts.ClockTracksDay,
		file: clockFile(filepath.Join(opts.Dir, "clock")), wake: make(chan struct{}, 1),
	}
	var err error
	if k.loaded, err = k.file.read(); err != nil {
		n.log.Warn("the saved time is ignored", "file", k.file, "err", err)
	}
	machine, at := readMachine()
	k.firstWall.set(machine.Wall, at)
	if k.loaded.Time != 0 {
		k.sinceLoaded.set(k.loaded.Time, at)
	}
	if len(n.allReplicas()) > 0 {
		n.clock.used.Store(true)
	}
	k.problems.Store(new([]clocksync.Problem))
	n.AddWarnings(k.warnings)
	return k
}

// follow starts a round if a session has begun or ended. The map must be current: in an old
// one, this node may be the whole cluster.
func (k *timekeeper) follow(m *clusterkit.Map) {
	before := k.members.Swap(m)
	if before == nil || !slices.EqualFunc(before.Nodes, m.Nodes, func(a, b clusterkit.Node) bool {
		return a.Alive == b.Alive && a.Incarnation == b.Incarnation
	}) {
		signal(k.wake)
	}
}

// run compares the clocks until the context ends.
func (k *timekeeper) run(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-k.wake:
	}
	k.began = monotonic()
	for pause := minClockPause; ; {
		m := k.members.Load()
		k.round(ctx, m)
		k.save()
		select {
		case <-ctx.Done():
			return
		case <-k.wake:
			if !k.node.clock.now.isSet() {
				pause = minClockPause
			}
		case <-time.After(pause):
			pause = min(2*pause, max(clockPause, time.Duration(len(m.Nodes))*clockPausePerNode))
		}
	}
}

// clockAnswer is the reading of another node, and the monotonic time of its arrival.
type clockAnswer struct {
	clocksync.Reading
	at clocksync.Micros
}

// round asks all other nodes. It tries to decide after each answer, so that a node that hangs
// does not delay a start.
func (k *timekeeper) round(ctx context.Context, m *clusterkit.Map) {
	peers := slices.DeleteFunc(slices.Clone(m.Nodes), func(n clusterkit.Node) bool { return n.ID == k.node.self.Node })
	results := make(chan *clockAnswer)
	for _, other := range peers {
		go func() { results <- k.ask(ctx, m.ClusterUUID, other) }()
	}
	answers := map[string]*clockAnswer{}
	for range peers {
		if a := <-results; a != nil {
			answers[a.Node] = a
			if !k.node.clock.now.isSet() {
				k.decide(answers, false)
			}
		}
	}
	if ctx.Err() == nil {
		k.decide(answers, true)
	}
}

// ask returns the answer of a node, or nil if there is none in time.
func (k *timekeeper) ask(ctx context.Context, cluster string, other clusterkit.Node) *clockAnswer {
	_, asked := readMachine()
	reading, err := clockCall.Call(ctx, k.node.client, other.IP, cluster)
	machine, at := readMachine()
	if int64(at-asked) > clockTimeout.Microseconds() { // this process may have been paused
		return nil
	}
	if date, ok := legacyDate(err); ok {
		return &clockAnswer{clocksync.LegacyReading(other.ID, date, at-asked, machine.Wall), at}
	}
	if err != nil || reading.Node != other.ID {
		return nil
	}
	return &clockAnswer{reading, at}
}

// legacyDate returns the time in the answer of a release that lacks the route.
func legacyDate(err error) (_ clocksync.Micros, ok bool) {
	refusal, refused := errors.AsType[*peer.Refusal](err)
	if !refused || refusal.Status != http.StatusNotFound {
		return 0, false
	}
	date, err := http.ParseTime(refusal.Header.Get("Date"))
	return clocksync.Micros(date.UnixMicro()), err == nil
}

// serve answers [timekeeper.ask].
func (k *timekeeper) serve(_ context.Context, cluster string) (clocksync.Reading, error) {
	// A node without a map answers too. After all nodes were stopped, its clock may be the only
	// one that contradicts the caller's.
	if local := k.node.clusterUUID(); local != "" && local != cluster {
		return clocksync.Reading{}, peer.Refuse(http.StatusConflict, "this node belongs to another cluster")
	}
	return k.reading(readMachine()), nil
}

// reading returns what the clocks of this node show.
func (k *timekeeper) reading(machine clocksync.Machine, at clocksync.Micros) clocksync.Reading {
	c := k.node.clock
	r := clocksync.Reading{
		Node: k.node.self.Node, Wall: machine.Wall, Jumped: !machine.Wall.Near(k.firstWall.read(at)),
		Saved: k.sinceLoaded.read(at), Logged: c.logged.read(at),
	}
	r.Estimate, r.Counted = k.loaded.Resume(machine)
	if c.used.Load() {
		r.Time, r.Day = c.now.read(at), c.day.read(at)
	}
	return r
}

// decide sets the clock, if the answers are enough for that.
func (k *timekeeper) decide(answers map[string]*clockAnswer, complete bool) {
	n, m := k.node, k.members.Load()
	machine, at := readMachine()
	round := clocksync.Round{
		Self: k.reading(machine, at), Members: len(m.Nodes), MinInSync: clockAnswers(m),
		Complete: complete, Age: at - k.began, TracksDay: k.tracksDay,
	}
	for _, other := range m.Nodes {
		if a := answers[other.ID]; a != nil {
			round.Peers = append(round.Peers, a.After(at-a.at))
		} else if other.Alive && other.ID != n.self.Node {
			round.Silent++
		}
	}
	d, ok := round.Decide()
	if !ok {
		return
	}
	before := n.clock.now.read(at)
	n.clock.apply(d, at)
	if before == 0 {
		n.changed.Announce() // the replicas may serve now
		if first := k.firstWall.read(at); round.Self.Jumped && !first.Near(d.Day) {
			n.log.Warn("the clock of " + n.self.Node + " was " + clocksync.Difference(first, d.Day) + " the cluster's when it started")
		}
	} else if !before.Near(d.Time) {
		n.log.Warn("this node takes the time of the other nodes", "from", before.Time(), "to", d.Time.Time())
	}
	k.report(round.Problems(d, k.loaded))
}

// report publishes the problems, and logs those that are new.
func (k *timekeeper) report(problems []clocksync.Problem) {
	known := *k.problems.Load()
	for _, p := range problems {
		if !slices.ContainsFunc(known, func(old clocksync.Problem) bool { return old.Node == p.Node }) {
			k.node.log.Warn(p.Message)
		}
	}
	k.problems.Store(&problems)
}

func (k *timekeeper) warnings() (messages []string) {
	for _, p := range *k.problems.Load() {
		if !p.Remote {
			messages = append(messages, p.Message)
		}
	}
	return messages
}

// save writes the record if it is outdated. After an error, the next round tries again.
func (k *timekeeper) save() {
	machine, at := readMachine()
	now := clocksync.Record{Machine: machine, Time: k.node.clock.now.read(at)}
	if now.Time == 0 || !k.written.Outdated(now) {
		return
	}
	err := k.file.write(now)
	if err == nil {
		k.written = now
	} else if !k.unwritable {
		k.node.log.Warn("the time cannot be saved", "err", err)
	}
	k.unwritable = err != nil
}

// TimeOfDay returns [Clock.TimeOfDay] of the node's clock.
func (n *Node) TimeOfDay() time.Time { return n.clock.TimeOfDay() }
