package sim

import (
	"cmp"
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var (
	seeds = flag.Uint64("seeds", 0, "number of schedules to run; 0 is the default of each test")
	first = flag.Uint64("seed", 1, "seed of the first schedule")
	show  = flag.Bool("show", false, "print what happens in the first schedule")
)

// A run allocates much memory and ends soon, so the garbage collector can run
// less often.
func TestMain(m *testing.M) {
	debug.SetGCPercent(800)
	m.Run()
}

// defaultSeeds returns the number of schedules in a test run. The race detector of
// The race detector makes each of them ten times as slow.
func defaultSeeds() uint64 {
	if need.FewCases() {
		return 50
	}
	return 1000
}

// options returns the options for a seed. Different seeds use different
// clusters.
func options(seed uint64) Options {
	opt := Options{Seed: seed, Nodes: 3, MinInSync: 2, Faults: 5 * time.Second, Clients: 4}
	switch seed % 8 {
	case 1, 5:
		opt.Nodes = 4
	case 2:
		opt.Nodes = 5
	case 3, 7:
		opt.MinInSync = 1
	}
	opt.Operator = seed%8 >= 5
	return opt
}

// transactionOptions is like options, for several partitions with transactions.
func transactionOptions(seed uint64) Options {
	opt := Options{Seed: seed, Partitions: 3, Nodes: 2, MinInSync: 1, Faults: 3 * time.Second, Clients: 5}
	if seed%3 == 0 {
		opt.Nodes, opt.MinInSync = 3, 2
	}
	if seed%5 == 0 {
		opt.Partitions = 4
	}
	return opt
}

// runAll runs n schedules on all processors. It stops early when found returns
// true.
func runAll(from, n uint64, options func(seed uint64) Options, found func(seed uint64, r Result) bool) {
	var (
		mu   sync.Mutex
		stop bool
		wg   sync.WaitGroup
		next = from
	)
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for {
				mu.Lock()
				seed := next
				if stop || seed >= from+n {
					mu.Unlock()
					return
				}
				next++
				mu.Unlock()
				r := Run(options(seed))
				mu.Lock()
				stop = found(seed, r) || stop
				mu.Unlock()
			}
		})
	}
	wg.Wait()
}

// TestSchedules runs many random schedules until one fails. To replay that
// schedule with a trace:
//
//	go test ./kvstore/internal/test/sim -run TestSchedules -seeds 1 -seed N -show
func TestSchedules(t *testing.T) {
	n := cmp.Or(*seeds, defaultSeeds())
	total := runSchedules(t, n, options)
	t.Logf("%d random schedules of the replication protocol, with crashes, cuts and lost disks, lost nothing", n)
	if n >= 50 {
		demand(t, total, 0, transactions)
	}
}

// TestSchedulesOfTransactions is like TestSchedules, for several partitions.
func TestSchedulesOfTransactions(t *testing.T) {
	n := cmp.Or(*seeds, defaultSeeds()/5)
	total := runSchedules(t, n, transactionOptions)
	t.Logf("%d random schedules of transactions across partitions were atomic and strictly serializable", n)
	if n >= 50 {
		demand(t, total, transactions, numCounts)
	}
}

// runSchedules runs n schedules, and ends the test if one fails.
func runSchedules(t *testing.T, n uint64, options func(seed uint64) Options) Counts {
	t.Helper()
	start := time.Now()
	var total Counts
	var failed uint64
	var violation string
	runAll(*first, n, func(seed uint64) Options {
		o := options(seed)
		if *show && seed == *first {
			o.Trace = os.Stdout
		}
		return o
	}, func(seed uint64, r Result) bool {
		if r.Violation != "" && (violation == "" || seed < failed) {
			failed, violation = seed, r.Violation
		}
		for i, n := range r.Counts {
			total[i] += n
		}
		return violation != ""
	})
	if violation != "" {
		t.Fatalf("seed %d: %s", failed, violation)
	}
	t.Logf("%d seeds from %d, %.0f seeds/s: %v", n, *first, float64(n)/time.Since(start).Seconds(), total)
	return total
}

// demand checks that each kind of event in a range has occurred.
func demand(t *testing.T, total Counts, from, to count) {
	t.Helper()
	for i := from; i < to; i++ {
		if total[i] == 0 {
			t.Errorf("the schedules had no %s: they prove less than they should", countNames[i])
		}
	}
}

// TestReplay checks that a seed always gives the same schedule.
func TestReplay(t *testing.T) {
	plain, withTransactions := uint64(16), uint64(3)
	if need.FewCases() {
		plain, withTransactions = 4, 1
	}
	for seed := range plain {
		a, b := Run(options(seed)), Run(options(seed))
		if a != b {
			t.Errorf("seed %d: %+v and then %+v", seed, a, b)
		}
		if c := Run(options(seed + 100)); c.Hash == a.Hash {
			t.Errorf("seeds %d and %d have the same schedule", seed, seed+100)
		}
	}
	for seed := range withTransactions {
		if a, b := Run(transactionOptions(seed)), Run(transactionOptions(seed)); a != b {
			t.Errorf("seed %d with transactions: %+v and then %+v", seed, a, b)
		}
	}
}

// TestFinalReads stops all nodes before the final reads, and checks that the
// run fails.
func TestFinalReads(t *testing.T) {
	w := newWorld(newTimeline(options(1)))
	defer w.coroutines.Stop()
	w.run()
	w.queue.Clear() // the control plane does not notice
	for _, n := range w.nodes {
		n.up = false
	}
	defer func() {
		if v, ok := recover().(violation); !ok || !strings.Contains(v.text, "cannot be read") {
			t.Errorf("no key can be read, and the run ends with %q", v.text)
		}
	}()
	w.readEverything()
}
