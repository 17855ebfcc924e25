// Package spawned tells when the goroutines that a hook has started are done with their work.
// Go has no call for that, so a [Watch] waits for the goroutines that evidence ties to the call:
//
//  1. The label. A goroutine inherits the profiler labels of its parent. So our label finds all
//     goroutines of a call, unless the program replaces it, as tracers do.
//  2. The parent chain. A dump names the parent of each goroutine, whatever its labels are.
//  3. For a goroutine that has lost both, the [trail] of the call.
//
// All other goroutines are unrelated, however many of them start during the call.
//
// Some goroutines of a call belong to libraries and never end, such as those of a connection pool.
// [Application] tells them from those that do the work.
package spawned

import (
	"context"
	"maps"
	"runtime/pprof"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Interval is the time between two checks of a watch.
	Interval = 100 * time.Millisecond
	// idleTime is how long all remaining goroutines must be idle before a watch is done. One
	// snapshot is not enough: a worker that was just handed a task looks parked until it runs.
	idleTime = 4 * Interval
)

const (
	// label is the key of the profiler label. Its value is the ID of a [Watch], or noWatch.
	label = "clusterkit_hook"
	// noWatch marks the goroutines of [Detach].
	noWatch = "none"
)

// watches numbers the watches of the process, which may have several nodes.
var watches atomic.Uint64

// Watch follows the goroutines of one call. Only one goroutine at a time may use it.
type Watch struct {
	app *Application
	id  string
	// caller is the goroutine that has made the call, and root is the origin of its descendants.
	caller dumped
	root   *origin

	baseline baseline
	trail    trail
	// adopted has the orphans that count as goroutines of the call.
	adopted map[*origin]bool

	// seen is the number of the last snapshot that was judged, or that began before the call returned.
	seen uint64
	// credit is restCredit until the first snapshot was judged, and then 0.
	credit time.Duration
	// idleSince is when a snapshot first had only idle goroutines, since one of the application was seen.
	idleSince time.Time
	awaited   Goroutine
	done      bool
	// closed ends the probes of the watch.
	closed chan struct{}
}

// Watch returns a watch for a new call. The caller must call Run, and then Check until the watch is
// done, or Close.
func (a *Application) Watch() *Watch {
	return &Watch{
		app:      a,
		id:       strconv.FormatUint(watches.Add(1), 10),
		baseline: a.observer.open(),
		trail:    trail{code: maps.Clone(a.hooks)},
		adopted:  map[*origin]bool{},
		credit:   restCredit,
		closed:   make(chan struct{}),
	}
}

// Run calls f. The watch follows all goroutines that f starts, and those that they start. The calling
// goroutine must start no others, before or afterwards.
func (w *Watch) Run(ctx context.Context, f func(context.Context)) {
	w.caller = current()
	w.root, w.trail.dumpBefore = processLineage.open(w.caller.id)
	defer func() { w.seen = w.app.observer.begun.Load() }()

	running, returned := context.WithCancel(ctx)
	var sampler sync.WaitGroup
	defer sampler.Wait()
	defer returned()
	Detach(func() {
		sampler.Go(func() { w.sampleLongCall(running) })
	})

	before := startProbe(w.closed)
	began := time.Now()
	pprof.Do(ctx, pprof.Labels(label, w.id), func(ctx context.Context) {
		defer func() {
			after := startProbe(w.closed) // it has our label, unless f has replaced it
			w.trail.brief = time.Since(began) <= briefCall
			w.trail.idBefore = (<-before).id
			w.trail.idAfter = (<-after).id
		}()
		f(ctx)
	})
}

// Check reports whether the goroutines are done. If not, it returns the one for which the watch waits,
// or the zero value while it is not certain yet that they are idle. The caller waits [Interval]
// between checks.
func (w *Watch) Check() (awaited Goroutine, done bool) {
	if w.done {
		return Goroutine{}, true
	}
	if err := w.app.blind; err != nil {
		return Goroutine{Function: "unknown", Doubt: err.Error()}, false
	}
	s, ok := w.app.observer.snapshotAfter(w.seen, w.credit)
	if !ok {
		return w.awaited, false
	}
	if s.dump == nil && w.needsDump(s) {
		s = w.app.observer.latestWithDump()
	}
	w.seen = s.number
	w.credit = 0
	w.awaited, done = w.judge(s)
	if done {
		w.Close()
	}
	return w.awaited, done
}

// Close ends a watch that is not done. Later watches no longer know of its goroutines.
func (w *Watch) Close() {
	if !w.done {
		w.done = true
		close(w.closed)
		processLineage.close()
		w.app.observer.close()
	}
}

// needsDump reports whether a dump could show work of the call that the profile alone does not.
func (w *Watch) needsDump(s snapshot) bool {
	labelled := w.goroutinesIn(s)
	if slices.ContainsFunc(labelled, w.app.works) {
		return false
	}
	return slices.ContainsFunc(labelled, w.app.mayCopy) || slices.ContainsFunc(s.profile, w.isNewWork)
}

func (w *Watch) judge(s snapshot) (awaited Goroutine, done bool) {
	own := w.goroutinesIn(s)
	w.extendTrail(s, own)
	if working, found := w.findWork(s, own); found {
		w.idleSince = time.Time{}
		return w.app.describe(working, ""), false
	}
	if orphan, found := w.findOrphan(s); found {
		w.idleSince = time.Time{}
		return w.app.describe(orphan, "the hook seems to have started it, but its profiler label and its parent are gone"), false
	}
	for _, g := range own {
		if !g.parked {
			// idleSince stays, or a database under steady load would never be idle for long enough.
			return w.app.describe(g, ""), false
		}
	}
	if len(own) > 0 && w.idleSince.IsZero() {
		w.idleSince = time.Now()
	}
	return Goroutine{}, len(own) == 0 || time.Since(w.idleSince) >= idleTime
}

// goroutinesIn returns the goroutines that certainly descend from the call. Some may be there twice.
func (w *Watch) goroutinesIn(s snapshot) (own []stack) {
	for _, r := range s.profile {
		if r.owner == w.id {
			own = append(own, r.stack)
		}
	}
	for _, g := range s.dump {
		if g.origin == w.root && g.id != w.caller.id {
			own = append(own, g.stack)
		}
	}
	return slices.DeleteFunc(own, stack.isProbe)
}

// findWork returns one of the call's goroutines that has work to finish.
func (w *Watch) findWork(s snapshot, own []stack) (stack, bool) {
	// The stack of "go library.Copy(...)" has no function of the application. Only a dump names its creator.
	startedByApplication := map[string]bool{}
	for _, g := range s.dump {
		if g.origin != unrelated && w.app.owns(g.creator) {
			startedByApplication[g.entry()] = true
		}
	}
	for _, g := range own {
		if w.app.works(g) || startedByApplication[g.entry()] {
			return g, true
		}
	}
	return stack{}, false
}
