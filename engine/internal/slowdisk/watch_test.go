package slowdisk

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// node is a watch with a disk that takes a given time for each write.
type node struct {
	*Watch
	id    string
	all   map[string]*node
	meter Meter
	disk  chan struct{} // holds a value during a write

	latency, probes, asked, probed atomic.Int64
	// gap is the minimum time between two writes, as under a limit on their number.
	gap  time.Duration
	last time.Time
}

func (n *node) Peers() []string {
	return slices.DeleteFunc([]string{"a", "b", "c"}, func(id string) bool { return id == n.id })
}

func (n *node) Ask(_ context.Context, to string, own State) (Reading, error) {
	n.asked.Add(1)
	return n.all[to].Answer(own), nil
}

func (*node) Avoided() bool { return false }

func (n *node) Probe(writes int) { n.probes.Store(int64(writes)) }

func (n *node) write(ctx context.Context, bytes int) {
	n.disk <- struct{}{}
	defer func() { <-n.disk }()
	n.meter.Begin(bytes)
	defer n.meter.End()
	pass(ctx, max(time.Duration(n.latency.Load()), n.gap-time.Since(n.last)))
	n.last = time.Now()
}

func pass(ctx context.Context, d time.Duration) {
	_ = sleep.For(ctx, d)
}

// world runs three nodes in fake time.
type world struct {
	*testing.T
	a, b, c *node
	running sync.WaitGroup
}

func inWorld(t *testing.T, gap time.Duration, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w, all := &world{T: t}, map[string]*node{}
		for _, id := range []string{"a", "b", "c"} {
			n := &node{id: id, all: all, gap: gap, disk: make(chan struct{}, 1)}
			n.Watch, all[id] = NewWatch(&n.meter, n), n
			n.latency.Store(int64(ms))
		}
		w.a, w.b, w.c = all["a"], all["b"], all["c"]
		for _, n := range all {
			w.running.Go(func() { n.Run(t.Context()) })
			w.running.Go(func() {
				for ; t.Context().Err() == nil; pass(t.Context(), 5*ms) {
					if n.probes.Add(-1) >= 0 {
						n.probed.Add(1)
						n.write(t.Context(), 0)
					}
				}
			})
		}
		t.Cleanup(w.running.Wait)
		test(w)
	})
}

// load writes like one client, which waits for all disks.
func (w *world) load(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		var writes sync.WaitGroup
		for _, n := range []*node{w.a, w.b, w.c} {
			writes.Go(func() { n.write(w.Context(), 100) })
		}
		writes.Wait()
	}
}

// wantSlow checks what node a thinks of its disk, and that the others find theirs fast.
func (w *world) wantSlow(slow bool) {
	w.Helper()
	for _, n := range []*node{w.b, w.c} {
		if w.a.Verdict().Slow != slow || n.Verdict().Slow {
			w.Fatalf("a has %+v, and %s has %+v", w.a.Verdict(), n.id, n.Verdict())
		}
	}
}

func TestFastDisksCostNothing(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.load(2 * time.Second)
		pass(w.Context(), 10*time.Second)
		if asked, probed := w.a.asked.Load(), w.a.probed.Load(); asked+probed > 0 {
			w.Errorf("%d questions and %d probes", asked, probed)
		}
	})
}

// All disks write 100 MiB/s. One gets them in entries of 16 MiB.
func TestLargeEntriesDoNotMakeADiskSlow(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		for n, mebibytes := range map[*node]int{w.a: 16, w.b: 1, w.c: 1} {
			n.latency.Store(int64(mebibytes) * int64(10*ms))
			w.running.Go(func() {
				for w.Context().Err() == nil {
					n.write(w.Context(), mebibytes<<20)
				}
			})
		}
		pass(w.Context(), 10*time.Second)
		w.wantSlow(false)
	})
}

func TestOneSlowWriteIsFollowedUpWithProbes(t *testing.T) {
	for _, latency := range []time.Duration{30 * ms, time.Second} {
		inWorld(t, 0, func(w *world) {
			w.a.latency.Store(int64(latency))
			w.a.write(w.Context(), 100)
			pass(w.Context(), 5*time.Second)
			w.wantSlow(true)
			w.a.latency.Store(int64(ms))
			pass(w.Context(), 3*time.Second)
			w.wantSlow(false)
			pass(w.Context(), 2*alertFor)
			before := w.a.probed.Load() + w.b.probed.Load()
			if pass(w.Context(), alertFor); w.a.probed.Load()+w.b.probed.Load() != before {
				w.Error("the probes do not end")
			}
		})
	}
}

func TestDiskThatHangsIsSlow(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.a.latency.Store(int64(time.Hour))
		w.running.Go(func() { w.a.write(w.Context(), 100) })
		pass(w.Context(), 6*time.Second)
		w.wantSlow(true)
	})
}

func TestOneStallIsNotSlow(t *testing.T) {
	inWorld(t, 0, func(w *world) {
		w.a.latency.Store(int64(2 * time.Second))
		w.load(time.Second)
		w.a.latency.Store(int64(ms))
		for range 20 {
			w.load(Interval)
			w.wantSlow(false)
		}
	})
}

// All disks allow 25 writes a second. That of a has a little more to do, so only it waits.
func TestEqualLimitsAreNotSlow(t *testing.T) {
	inWorld(t, 40*ms, func(w *world) {
		w.a.latency.Store(int64(45 * ms))
		for range 30 {
			w.load(time.Second)
			w.wantSlow(false)
		}
	})
}
