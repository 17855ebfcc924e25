package slowdisk

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// alertFor is how long a node compares its disk after a slow write, and how long it
	// probes its disk after another node has asked.
	alertFor = 5 * time.Second
	// askEvery is how often a node asks the others, unless the judge is about to decide.
	askEvery = time.Second
	// answerLasts is how long the reading of another node counts.
	answerLasts = 3 * time.Second

	// While another node suspects its disk, this one adds probes until it has trialWrites in each
	// interval. If all disks allow the same number of writes per second, only the busiest one
	// waits. The others look fast until they try more.
	trialWrites = 32
	trialLasts  = 2 * Interval
)

// Cluster is what a [Watch] needs from its node.
type Cluster interface {
	// Peers returns the IDs of the other nodes that are up.
	Peers() []string
	// Ask calls [Watch.Answer] on another node.
	Ask(ctx context.Context, node string, own State) (Reading, error)
	// Probe starts small writes to the log, which the meter times. They replace those that have
	// not begun yet. It does not block.
	Probe(writes int)
	// Avoided reports whether the cluster avoids this node because of its disk.
	Avoided() bool
}

// Watch judges the disk of this node. While all writes
// are fast, it neither sends nor writes anything.
type Watch struct {
	meter   *Meter
	cluster Cluster

	mu      sync.Mutex
	judge   Judge
	verdict Verdict
	// samples are the latest ones, and sampled is the time of the last.
	samples []Sample
	sampled time.Time
	// alerted is when a write was last slow. asked is when another node last asked, and tried
	// when a suspect one did.
	alerted, asked, tried time.Time
	peers                 map[string]*remote
}

// remote is the state of the questions to another node.
type remote struct {
	reading         Reading
	asked, answered time.Time
	// inFlight is set until the last question has ended.
	inFlight bool
}

// NewWatch returns a watch of the disk that the meter times.
func NewWatch(meter *Meter, cluster Cluster) *Watch {
	return &Watch{meter: meter, cluster: cluster, peers: map[string]*remote{}}
}

// Run watches the disk until the context ends. It never waits for the disk.
func (w *Watch) Run(ctx context.Context) {
	var questions sync.WaitGroup
	defer questions.Wait()
	for {
		due := time.Now().Add(Interval)
		if sleep.For(ctx, Interval) != nil {
			return
		}
		runtime.Gosched() // a goroutine that returns from a write waits in the same queue
		probes, ask, own := w.step(time.Since(due), w.cluster.Peers())
		w.cluster.Probe(probes)
		for _, node := range ask {
			questions.Go(func() { w.ask(ctx, node, own) })
		}
	}
}

// step takes a sample and judges the disk. It returns the number of probes, the nodes to ask,
// and the state to tell them. late is how long this goroutine has waited for a processor.
func (w *Watch) step(late time.Duration, nodes []string) (probes int, ask []string, own State) {
	s, used, ok := w.meter.take()
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.sampled) > window*Interval {
		w.samples = nil
	}
	if ok {
		s.Late = late
		oldest := max(0, len(w.samples)+1-window)
		w.samples = append(w.samples[oldest:], s)
		w.sampled = now
	}
	if used > 0 && s.Latency >= floor {
		w.alerted = now
	}
	maps.DeleteFunc(w.peers, func(node string, _ *remote) bool { return !slices.Contains(nodes, node) })
	_, disk := w.reading()
	w.verdict = w.judge.Observe(disk, w.answers(now), w.cluster.Avoided())
	own = w.judge.State()
	alert := own != Fast || now.Sub(w.alerted) < alertFor
	switch {
	case own == Fast && now.Sub(w.tried) < trialLasts:
		probes = trialWrites
	case alert || now.Sub(w.asked) < alertFor:
		probes = 1
	}
	return max(0, probes-used), w.due(now, nodes, own, alert), own
}

// reading is zero until there are enough samples to outvote an unlucky one. The caller holds
// the lock.
func (w *Watch) reading() (whole, disk Reading) {
	if len(w.samples) <= window/2 {
		return Reading{}, Reading{}
	}
	return readingOf(w.samples)
}

// answers returns the current readings of the other nodes. The caller holds the lock.
func (w *Watch) answers(now time.Time) (readings []Reading) {
	for _, p := range w.peers {
		if p.reading.Latency > 0 && now.Sub(p.answered) <= answerLasts {
			readings = append(readings, p.reading)
		}
	}
	return readings
}

// due returns the nodes to ask now, and records the questions. The caller holds the lock.
func (w *Watch) due(now time.Time, nodes []string, own State, alert bool) (ask []string) {
	for _, node := range nodes {
		p := w.peers[node]
		if p == nil {
			p = &remote{}
			w.peers[node] = p
		}
		wasIdle := p.answered.After(now.Add(-askEvery)) && p.reading == Reading{}
		urgent := own == Suspect || alert && wasIdle
		if !p.inFlight && (urgent || alert && now.Sub(p.asked) >= askEvery) {
			p.asked = now
			p.inFlight = true
			ask = append(ask, node)
		}
	}
	return ask
}

func (w *Watch) ask(ctx context.Context, node string, own State) {
	ctx, cancel := context.WithTimeout(ctx, answerLasts)
	defer cancel()
	reading, err := w.cluster.Ask(ctx, node, own)
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.peers[node]
	if p == nil {
		return
	}
	p.inFlight = false
	if err == nil {
		p.reading = reading
		p.answered = time.Now()
	}
}

// Answer records the state of another node's disk, and returns the reading of
// this one. That is zero if the disk has been idle; the next questions then get a probe's.
func (w *Watch) Answer(state State) Reading {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.asked = time.Now()
	if state == Suspect {
		w.tried = w.asked
	}
	whole, _ := w.reading()
	return whole
}

// Verdict returns the verdict about the disk of this node.
func (w *Watch) Verdict() Verdict {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.verdict
}

// Latency returns how long a write takes at present, or 0 if the disk is idle.
func (w *Watch) Latency() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	whole, _ := w.reading()
	return whole.Latency
}
