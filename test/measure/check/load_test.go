package check

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type (
	execute   = func(target.Op) (target.Result, error)
	intercept = func(op target.Op, execute execute) (target.Result, error)
)

var seed = flag.Uint64("seed", 0, "seed of the random choices, as printed by a failed test; 0 for a new seed in each test")

// random returns the random source of a test. The same seed repeats the
// operations of each client and the injected errors, but not the order in which
// the clients reach the store.
func random(t testing.TB) *rand.Rand {
	t.Helper()
	s := *seed
	if s == 0 {
		s = rand.Uint64()
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("drawn with -seed %d", s)
		}
	})
	return rand.New(rand.NewPCG(s, 0))
}

// One in this number of operations goes wrong.
const (
	always    = 1
	sometimes = 20
)

// record puts load on a store in memory and returns the complete history. wrong
// replaces one in oneIn of the scans and of the operations that have an effect.
func record(t testing.TB, random *rand.Rand, operations int, change func(*LoadConfig), oneIn int, wrong intercept) []Operation {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var (
		mu    sync.Mutex
		begun int
	)
	store := target.NewMemory()
	store.Intercept = func(_ context.Context, op target.Op, execute execute) (target.Result, error) {
		runtime.Gosched() // let the operations of other clients run in between
		mu.Lock()
		begun++
		over := begun > operations
		spared := op.IsRead() && op.Kind != target.ScanPrefix || random.IntN(oneIn) > 0
		mu.Unlock()
		if over {
			cancel()
		}
		if over || spared {
			return execute(op)
		}
		return wrong(op, execute)
	}
	var out bytes.Buffer
	r := NewRecorder(&out)
	cfg := Defaults(store, "test")
	cfg.Think, cfg.Seed = 0, random.Uint64()
	if change != nil {
		change(&cfg)
	}
	l, err := NewLoad(cfg, store, r)
	if err != nil {
		t.Fatal(err)
	}
	l.Run(ctx)
	if unread := l.ReadBack(t.Context()); unread > 0 {
		t.Errorf("%d units could not be read", unread)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	ops, err := ReadHistory(&out)
	if err != nil {
		t.Fatal(err)
	}
	return ops
}

func right(op target.Op, execute execute) (target.Result, error) { return execute(op) }

// silent neither executes the operation nor returns an answer.
func silent(target.Op, execute) (target.Result, error) {
	return target.Result{}, errors.New("no answer")
}

// A correct store always passes, even if some outcomes remain unknown.
func TestRightStores(t *testing.T) {
	operations := 3000
	if testing.Short() {
		operations = 600
	}
	var lost atomic.Uint64
	for _, tc := range []struct {
		name   string
		change func(*LoadConfig)
		fault  intercept
	}{
		{"always answers", nil, right},
		{"a single key that is never changed", func(c *LoadConfig) { c.Keys, c.PerKey = 1, 1<<30 }, right},
		{"loses requests and answers", nil, func(op target.Op, execute execute) (target.Result, error) {
			if lost.Add(1)%2 == 0 {
				if _, err := execute(op); err != nil {
					return target.Result{}, err
				}
			}
			return silent(op, execute)
		}},
		{"refuses", nil, func(target.Op, execute) (target.Result, error) {
			return target.Result{}, &target.FailedError{Err: errors.New("refused")}
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ops := record(t, random(t), operations, tc.change, sometimes, tc.fault)
			v, err := History(ops, Options{})
			if err != nil || v.Outcome() != Passed {
				t.Errorf("%+v, %v", v, err)
			}
			if v.OK+v.Failed+v.Unknown != len(ops) || v.OK < operations*2/3 {
				t.Errorf("%+v of %d operations", v, len(ops))
			}
		})
	}
}

// stale sometimes returns an earlier result of the same scan.
func stale() intercept {
	var mu sync.Mutex
	last := map[string]target.Result{}
	return func(op target.Op, execute execute) (target.Result, error) {
		r, err := execute(op)
		if op.Kind != target.ScanPrefix || err != nil {
			return r, err
		}
		mu.Lock()
		defer mu.Unlock()
		before, ok := last[op.Key]
		last[op.Key] = r
		if ok && rand.N(10) == 0 {
			return before, nil
		}
		return r, nil
	}
}

// skew executes the reads of a transaction at one moment, and its writes at a later one.
func skew(op target.Op, execute execute) (target.Result, error) {
	if !op.Kind.IsAtomic() {
		return execute(op)
	}
	reads := target.Op{Kind: op.Kind}
	for _, step := range op.Ops {
		reads.Ops = append(reads.Ops, target.Op{Kind: target.Get, Key: step.Key})
	}
	early, err := execute(reads)
	if err != nil {
		return early, err
	}
	runtime.Gosched()
	r, err := execute(op)
	for i := range r.Results {
		if op.Ops[i].IsRead() {
			r.Results[i] = early.Results[i]
		}
	}
	return r, err
}

// Each kind of error is found and classified correctly. This may need several
// histories, because the operations of other clients can hide an error.
func TestWrongStores(t *testing.T) {
	forget := func(op target.Op, _ execute) (target.Result, error) {
		return target.Result{Results: make([]target.Result, len(op.Ops))}, nil
	}
	twice := func(op target.Op, execute execute) (target.Result, error) {
		if _, err := execute(op); err != nil {
			return target.Result{}, err
		}
		return execute(op)
	}
	lie := func(op target.Op, execute execute) (target.Result, error) {
		_, err := execute(op)
		return target.Result{}, &target.FailedError{Err: errors.Join(errors.New("not executed"), err)}
	}
	tear := func(op target.Op, execute execute) (target.Result, error) {
		part := op
		part.Ops = op.Ops[:1]
		if _, err := execute(part); err != nil {
			return target.Result{}, err
		}
		return silent(op, execute)
	}
	// interleave executes all steps, but other clients see the states between them.
	interleave := func(op target.Op, execute execute) (r target.Result, err error) {
		if !op.Kind.IsAtomic() {
			return execute(op)
		}
		for _, step := range op.Ops {
			part, err := execute(step)
			if err != nil {
				return r, err
			}
			r.Results = append(r.Results, part)
			runtime.Gosched()
		}
		return r, nil
	}
	for _, tc := range []struct {
		name, workload string
		oneIn          int
		fault          intercept
		want           Kind
	}{
		{"forgets a set", "register", sometimes, forget, Stale},
		{"forgets an element", "list", sometimes, forget, Stale},
		{"loses an element permanently", "list", sometimes, forget, Lost},
		{"forgets a batch", "batch", sometimes, forget, Stale},
		{"counts twice", "counter", sometimes, twice, Duplicated},
		{"appends twice", "list", sometimes, twice, Duplicated},
		{"reports a set as failed", "register", sometimes, lie, Phantom},
		{"reports a compare-and-set as failed", "cas", sometimes, lie, Phantom},
		{"reports a creation as failed", "create", sometimes, lie, Phantom},
		{"reports an increment as failed", "counter", sometimes, lie, Duplicated},
		{"tears a batch", "batch", sometimes, tear, Torn},
		{"applies half a transfer", Bank, sometimes, tear, Unbalanced},
		{"shows half a transfer for a moment", Bank, always, interleave, Unbalanced},
		{"repeats a transfer", Bank, sometimes, twice, NotLinearizable},
		{"does not isolate transactions", Transactions, always, interleave, NotLinearizable},
		{"allows write skew", Transactions, always, skew, NotLinearizable},
		{"tears a scan", "scan", always, func(op target.Op, execute execute) (target.Result, error) {
			if op.Kind != target.ScanPrefix {
				return execute(op)
			}
			r := target.Result{}
			for _, get := range op.Ops {
				part, err := execute(get)
				if err != nil {
					return r, err
				}
				r.Results = append(r.Results, part)
				runtime.Gosched()
			}
			return r, nil
		}, Torn},
		{"returns an old scan", "scan", always, stale(), Stale},
		{"creates twice", "create", always, func(op target.Op, execute execute) (target.Result, error) {
			if op.Kind == target.Create {
				op.Kind = target.Set
				r, err := execute(op)
				r.Met = true
				return r, err
			}
			return execute(op)
		}, NotLinearizable},
		{"compares nothing", "cas", always, func(op target.Op, execute execute) (target.Result, error) {
			if op.Kind == target.CompareAndSet {
				op.Kind = target.Set
				r, err := execute(op)
				r.Met = true
				return r, err
			}
			return execute(op)
		}, NotLinearizable},
	} {
		t.Run(tc.name, func(t *testing.T) {
			const histories = 20
			var v *Verdict
			random := random(t)
			for range histories {
				ops := record(t, random, 1500, func(c *LoadConfig) { c.Workloads, c.Clients, c.PerKey = []string{tc.workload}, 6, 60 }, tc.oneIn, tc.fault)
				var err error
				if v, err = History(ops, Options{}); err != nil {
					t.Fatal(err)
				}
				if v.Outcome() == Violated && v.Counts[tc.want] > 0 && v.Counts[NotLinearizable] > 0 {
					return
				}
			}
			t.Errorf("want %s in one of %d histories, the last: %+v", tc.want, histories, v)
		})
	}
}

// A client ID is not used again after an unknown outcome. No client has two
// operations in flight, and no key gets more operations than configured.
func TestDiscipline(t *testing.T) {
	ops := record(t, random(t), 3000, func(c *LoadConfig) { c.PerKey = 50 }, sometimes, silent)
	last := map[int]Operation{}
	units := map[string]int{}
	for _, o := range ops {
		if before, ok := last[o.Client]; ok && o.Call < before.Return {
			t.Fatalf("client %d is called at %v, before the return at %v (%s)", o.Client, o.Call, before.Return, before.Outcome)
		}
		last[o.Client] = o
		if !o.Final {
			units[o.Unit()]++
		}
	}
	for unit, n := range units {
		if n > 50 {
			t.Errorf("%q got %d operations", unit, n)
		}
	}
	if len(units) < 40 {
		t.Errorf("%d units", len(units))
	}
	for _, name := range Workloads() {
		if !slices.ContainsFunc(ops, func(o Operation) bool {
			return o.Final && bytes.Contains([]byte(o.Unit()), []byte("/"+name+"/"))
		}) {
			t.Errorf("nothing of %s was read back", name)
		}
	}
}

func BenchmarkHistory(b *testing.B) {
	ops := record(b, random(b), 10_000, nil, always, right)
	for b.Loop() {
		if v, err := History(ops, Options{}); err != nil || v.Outcome() != Passed {
			b.Fatalf("%+v, %v", v, err)
		}
	}
}
