package clock

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// The pause between two rounds doubles from minClockPause to clockPause. In a large cluster,
	// it grows to clockPausePerNode for each node.
	minClockPause     = 20 * time.Millisecond
	clockPause        = time.Second
	clockPausePerNode = 100 * time.Millisecond
)

// KeeperOptions configures a [Keeper]. All fields are required.
type KeeperOptions struct {
	Clock *Clock
	// Self is the ID of this node, and Dir the directory in which it saves the time.
	Self, Dir string
	// HasData says that the node has replicas, whose data may depend on the clock.
	HasData bool
	// Cluster returns the UUID of this node's cluster, or "".
	Cluster func() string
	// MinAnswers returns how many nodes must answer before the clock starts.
	MinAnswers func(*clusterkit.Map) int
	// OnSet is called once, when the clock has been set.
	OnSet  func()
	Client *peer.Client
	Logger *slog.Logger
}

// Keeper sets the [Clock] of a node. It reads the clocks of all nodes in rounds, and
// each [Round] yields a [Decision].
type Keeper struct {
	opts  KeeperOptions
	clock *Clock
	file  recordFile
	// loaded is the record that the file had at the start. sinceLoaded continues its time, and
	// firstWall continues the wall clock from the start.
	loaded                 Record
	sinceLoaded, firstWall steady

	// members is the latest map. It is not nil after the first signal of wake.
	members atomic.Pointer[clusterkit.Map]
	wake    chan struct{} // one slot
	// problems is never nil.
	problems atomic.Pointer[[]Problem]

	// Only the goroutine of Run uses these.
	began      Micros
	written    Record
	unwritable bool
}

// NewKeeper returns a keeper that continues from the saved time.
func NewKeeper(opts KeeperOptions) *Keeper {
	k := &Keeper{
		opts:  opts,
		clock: opts.Clock,
		file:  recordFile(filepath.Join(opts.Dir, "clock")),
		wake:  make(chan struct{}, 1),
	}
	loaded, err := k.file.read()
	if err != nil {
		opts.Logger.Warn("the saved time is ignored", "file", k.file, "err", err)
	}
	k.loaded = loaded
	machine, at := k.clock.readMachine()
	k.firstWall.set(machine.Wall, at)
	if loaded.Time != 0 {
		k.sinceLoaded.set(loaded.Time, at)
	}
	if opts.HasData {
		k.clock.used.Store(true)
	}
	k.problems.Store(new([]Problem))
	return k
}

// Follow starts a round if a session has begun or ended. The map must be current: in an old
// one, this node may be the whole cluster.
func (k *Keeper) Follow(m *clusterkit.Map) {
	before := k.members.Swap(m)
	if before != nil && slices.EqualFunc(before.Nodes, m.Nodes, sameSession) {
		return
	}
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

func sameSession(a, b clusterkit.Node) bool {
	return a.Alive == b.Alive && a.Incarnation == b.Incarnation
}

// Run compares the clocks until the context ends. It begins after the first call of Follow.
func (k *Keeper) Run(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-k.wake:
	}
	k.began = monotonic(k.clock.machine)
	pause := minClockPause
	for {
		m := k.members.Load()
		k.round(ctx, m)
		k.save()
		select {
		case <-ctx.Done():
			return
		case <-k.wake:
			if !k.clock.IsSet() {
				pause = minClockPause
			}
		case <-time.After(pause):
			maxPause := max(clockPause, time.Duration(len(m.Nodes))*clockPausePerNode)
			pause = sleep.Backoff{Min: minClockPause, Max: maxPause}.Next(pause)
		}
	}
}

// round asks all other nodes. It tries to decide after each answer, so that a node that hangs
// does not delay a start.
func (k *Keeper) round(ctx context.Context, m *clusterkit.Map) {
	peers := slices.DeleteFunc(slices.Clone(m.Nodes), func(n clusterkit.Node) bool { return n.ID == k.opts.Self })
	results := make(chan *answer)
	for _, other := range peers {
		go func() { results <- k.ask(ctx, m.ClusterUUID, other) }()
	}
	answers := map[string]*answer{}
	for range peers {
		a := <-results
		if a == nil {
			continue
		}
		answers[a.Node] = a
		if !k.clock.IsSet() {
			k.decide(answers, false)
		}
	}
	if ctx.Err() == nil {
		k.decide(answers, true)
	}
}

// reading returns what the clocks of this node show.
func (k *Keeper) reading(machine Machine, at Micros) Reading {
	c := k.clock
	r := Reading{
		Node:   k.opts.Self,
		Wall:   machine.Wall,
		Saved:  k.sinceLoaded.read(at),
		Logged: c.logged.read(at),
	}
	r.Estimate, r.Counted = k.loaded.Resume(machine)
	if c.used.Load() {
		r.Time = c.now.read(at)
		r.Day = c.day.read(at)
	}
	return r
}

// decide sets the clock, if the answers are enough for that.
func (k *Keeper) decide(answers map[string]*answer, complete bool) {
	m := k.members.Load()
	machine, at := k.clock.readMachine()
	round := Round{
		Self:      k.reading(machine, at),
		Members:   len(m.Nodes),
		MinInSync: k.opts.MinAnswers(m),
		Complete:  complete,
		Age:       at - k.began,
	}
	for _, other := range m.Nodes {
		if a := answers[other.ID]; a != nil {
			round.Peers = append(round.Peers, a.After(at-a.at))
		} else if other.Alive && other.ID != k.opts.Self {
			round.Silent++
		}
	}
	d, ok := round.Decide()
	if !ok {
		return
	}
	before := k.clock.now.read(at)
	k.clock.apply(d, at)
	if before == 0 {
		k.opts.OnSet()
		if first := k.firstWall.read(at); !machine.Wall.Near(first) && !first.Near(d.Day) {
			k.opts.Logger.Warn("the clock of " + k.opts.Self + " was " + Difference(first, d.Day) + " the cluster's when it started")
		}
	} else if !before.Near(d.Time) {
		k.opts.Logger.Warn("this node takes the time of the other nodes", "from", before.Time(), "to", d.Time.Time())
	}
	k.report(round.Problems(d, k.loaded))
}

// report publishes the problems, and logs those that are new.
func (k *Keeper) report(problems []Problem) {
	known := *k.problems.Load()
	for _, p := range problems {
		if !slices.ContainsFunc(known, func(old Problem) bool { return old.Node == p.Node }) {
			k.opts.Logger.Warn(p.Message)
		}
	}
	k.problems.Store(&problems)
}

// Warnings describes the clocks that are wrong, except those whose nodes report that themselves.
func (k *Keeper) Warnings() (messages []string) {
	for _, p := range *k.problems.Load() {
		if !p.Remote {
			messages = append(messages, p.Message)
		}
	}
	return messages
}

// save writes the record if it is outdated. After an error, the next round tries again.
func (k *Keeper) save() {
	machine, at := k.clock.readMachine()
	now := Record{Machine: machine, Time: k.clock.now.read(at)}
	if now.Time == 0 || !k.written.Outdated(now) {
		return
	}
	err := k.file.write(now)
	if err == nil {
		k.written = now
	} else if !k.unwritable {
		k.opts.Logger.Warn("the time cannot be saved", "err", err)
	}
	k.unwritable = err != nil
}
