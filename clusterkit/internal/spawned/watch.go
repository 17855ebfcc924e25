// Package spawned tells when the goroutines that a hook has started are done with their work.
// Go has no call for that, so a [Watch] finds the goroutines of a call in two ways:
//
//  1. By the label. A goroutine inherits the profiler labels of its parent, unless the program
//     replaces them, as tracers do. The goroutine profile shows labels without stopping the program.
//  2. By the parent chain, whatever the labels are. See [lineage].
//
// All other goroutines are unrelated, however many of them start during the call.
//
// Some goroutines of a call belong to libraries and never end, such as those of a connection pool.
// [Application] tells them from those that do the work.
package spawned

import (
	"cmp"
	"context"
	"maps"
	"runtime/pprof"
	"slices"
	"strconv"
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
	// label is the key of the profiler label. Its value is a watchID.
	label = "clusterkit_hook"
	// noWatch marks the goroutines of [Detach].
	noWatch = "none"
)

// watchID is the number of a watch, or noWatch.
type watchID string

// watches numbers the watches of the process, which may have several nodes.
var watches atomic.Uint64

// Watch follows the goroutines of one call. Only one goroutine at a time may use it.
type Watch struct {
	app *Application
	id  watchID
	// caller is the goroutine that has made the call.
	caller     GoroutineID
	trace      *tracing
	suspects   suspects
	repetition repetition
	// began is when the call began.
	began time.Time
	// startedNothing is set if no goroutine at all has started during the call.
	startedNothing bool

	// seen is the number of the last snapshot that was judged, or that began before the call returned.
	seen uint64
	// credit is restCredit until the first snapshot was judged, and then 0.
	credit time.Duration
	// idleSince is when a snapshot first had only idle goroutines, since one of the application was seen.
	idleSince time.Time
	awaited   Goroutine
	done      bool
}

// Watch returns a watch for a new call. The caller must call Run, and then Check until the watch is
// done, or Close. earlier is nil unless the call repeats an ambiguous one.
func (a *Application) Watch(earlier Unexplained) *Watch {
	id := strconv.FormatUint(watches.Add(1), 10)
	w := &Watch{app: a, id: watchID(id), credit: restCredit}
	w.repetition = repetition{earlier: maps.Clone(earlier), entries: map[string]bool{}}
	Detach(func() { w.trace, w.suspects = processLineage.open(a.needsTrace.Load()) }) // the trace has goroutines
	return w
}

// Run calls f. The watch follows all goroutines that f starts, and those that they start. The calling
// goroutine must start no others, before or afterwards.
func (w *Watch) Run(ctx context.Context, f func(context.Context)) {
	w.caller = CurrentID()
	processLineage.owners.assign(w.caller, w.id)
	w.readWaits() // this begins to collect them
	defer func() { w.seen = w.app.observer.begun.Load() }()
	w.began = time.Now()
	created := goroutinesCreated()
	pprof.Do(ctx, pprof.Labels(label, string(w.id)), f)
	w.startedNothing = created != 0 && created == goroutinesCreated()
	w.repetition.worked = time.Since(w.began) >= Interval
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
	if w.startedNothing && w.repetition.earlier == nil {
		w.Close()
		return Goroutine{}, true
	}
	s, ok := w.app.observer.snapshotAfter(w.seen, w.credit)
	if !ok {
		return w.awaited, false
	}
	w.repetition.relabelledTasks = s.relabelledTasks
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
		processLineage.owners.stopCollecting(w.id)
		processLineage.close()
	}
}

// needsDump reports whether a dump could show work of the call that the profile alone does not.
func (w *Watch) needsDump(s snapshot) bool {
	isSmall := s.owners == nil
	if isSmall && w.trace.err() != nil {
		return true // only frequent dumps keep the parent chains
	}
	labelled := w.goroutinesIn(s)
	if slices.ContainsFunc(labelled, w.app.works) {
		return false
	}
	return isSmall || slices.ContainsFunc(labelled, w.app.mayCopy) || w.repetition.awaitsAny() || !w.allAreLabelled(s)
}

// allAreLabelled reports whether the label has found as many goroutines as the trace. Without the
// trace, it reports whether all other goroutines that could be copying were in the census too.
func (w *Watch) allAreLabelled(s snapshot) bool {
	if w.trace.err() != nil {
		return !slices.ContainsFunc(s.profile, func(r record) bool {
			return r.owner == "" && r.count > w.suspects.censusBefore[r.key] && w.app.mayCopy(r.stack)
		})
	}
	var labelled, descendants int
	for _, r := range s.profile {
		if r.owner == w.id {
			labelled += r.count
		}
	}
	for goroutine, owner := range s.owners {
		if owner == w.id && goroutine != w.caller {
			descendants++
		}
	}
	return labelled == descendants
}

func (w *Watch) judge(s snapshot) (awaited Goroutine, done bool) {
	w.readWaits()
	own := w.goroutinesIn(s)
	for _, g := range own {
		w.repetition.entries[g.entry()] = true
	}
	if working, found := w.findWork(s, own); found {
		w.idleSince = time.Time{}
		w.suspects.since = time.Time{}
		w.suspects.waited = 0
		w.repetition.worked = w.repetition.worked || s.began.Sub(w.began) >= Interval || inTask(working)
		return w.app.describe(working, ""), false
	}
	if w.idleSince.IsZero() { // idle goroutines start no orphans
		if orphan, found := w.findSuspect(s); found {
			reason := cmp.Or(w.trace.err(), ErrUntraced)
			return w.app.describe(orphan, "its parent has exited, and "+reason.Error()), false
		}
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
	return Goroutine{}, len(own) == 0 || s.began.Sub(w.idleSince) >= idleTime
}

// findSuspect returns an orphan that may belong to this call, or to the one that it repeats.
func (w *Watch) findSuspect(s snapshot) (stack, bool) {
	isNew := func(g dumped) bool {
		return g.orphanSince > w.suspects.dumpBefore && g.owner == "" && w.app.mayCopy(g.stack)
	}
	w.repetition.addChildren(s.dump, w.app)
	if w.trace.err() != nil {
		return w.suspects.find(s.dump, func(g dumped) bool { return isNew(g) || w.repetition.awaits(g.id) })
	}
	for _, g := range s.dump {
		// A large program has no dump from before the call, so all its orphans look new.
		if s.owners == nil && isNew(g) && !w.repetition.awaits(g.id) {
			w.repetition.dismissLike(g.stack)
		}
	}
	return w.suspects.find(s.dump, func(g dumped) bool { return w.repetition.awaits(g.id) })
}

// goroutinesIn returns the goroutines that certainly descend from the call. Some may be there twice.
func (w *Watch) goroutinesIn(s snapshot) (own []stack) {
	for _, r := range s.profile {
		if r.owner == w.id {
			own = append(own, r.stack)
		}
	}
	for _, g := range s.dump {
		if g.owner == w.id && g.id != w.caller {
			own = append(own, g.stack)
		}
	}
	return own
}

// findWork returns one of the call's goroutines that has work to finish.
func (w *Watch) findWork(s snapshot, own []stack) (stack, bool) {
	// The stack of "go library.Copy(...)" has no function of the application. Only a dump names its creator.
	startedByApplication := map[string]bool{}
	for _, g := range s.dump {
		mayBeOwn := g.owner == w.id || g.owner == "" && w.trace.err() != nil
		if mayBeOwn && w.app.owns(g.creator) {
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
