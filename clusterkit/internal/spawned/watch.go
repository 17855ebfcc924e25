// Package spawned tells when the goroutines that a function has started are done with their work.
// Go has no call for that, so a [Watch] combines three signs:
//
//  1. A goroutine inherits the profiler labels of the one that starts it. So our label finds all
//     goroutines of a call, unless the program replaces it, as tracers do.
//  2. A dump names the parent of each goroutine, whatever its labels are. But the line of parents
//     breaks at one that has ended, and a dump of many goroutines stops the program for too long.
//  3. If neither sign tells where a goroutine comes from, the watch counts the goroutines of its
//     kind. If there are more than before the call, it is in doubt, and waits.
//
// Some goroutines of a call belong to libraries and never end, such as those of a connection pool.
// [Application] tells them from those that do the work.
package spawned

import (
	"context"
	"fmt"
	"runtime/pprof"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
)

const (
	// Interval is the time between two checks of a watch.
	Interval = 100 * time.Millisecond
	// idleTime is how long all remaining goroutines must be idle before a watch is done. One
	// snapshot is not enough: a worker that was just handed a task looks parked until it runs.
	idleTime = 4 * Interval
)

// watches numbers the watches of the process, which may have several nodes.
var watches atomic.Uint64

// Watch follows the goroutines of one call. Only one goroutine at a time may use it.
type Watch struct {
	app *Application
	id  string
	// root is the goroutine that has made the call.
	root dumped
	// baseline counts the goroutines that lacked our label before the call, by kind.
	baseline map[string]int
	// seen is the number of the last snapshot that was judged, or that began before the call returned.
	seen uint64
	// idleSince is when a snapshot first had only idle goroutines, since one of the application was seen.
	idleSince time.Time
	awaited   Goroutine
	done      bool
}

// Watch returns a watch for a new call. It may have to wait for a snapshot, and returns nil if the
// context ends meanwhile. The caller must call Run, and then Check until the watch is done, or Close.
func (a *Application) Watch(ctx context.Context) *Watch {
	for ctx.Err() == nil {
		if baseline, ok := a.openWatch(); ok {
			return &Watch{app: a, id: strconv.FormatUint(watches.Add(1), 10), baseline: baseline}
		}
		wait.Sleep(ctx, Interval)
	}
	return nil
}

// Run calls f. The watch follows all goroutines that f starts, and those that they start. The calling
// goroutine must start no others, before or afterwards.
func (w *Watch) Run(ctx context.Context, f func(context.Context)) {
	w.root = addRoot(w.id)
	defer func() { w.seen = w.app.latestNumber() }()
	pprof.Do(ctx, pprof.Labels(label, w.id), f)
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
	s := w.app.snapshotAfter(w.seen)
	if s == nil {
		return w.awaited, false
	}
	w.seen = s.number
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
		removeRoot(w.root.id)
		w.app.closeWatch()
	}
}

func (w *Watch) judge(s *snapshot) (awaited Goroutine, done bool) {
	own := w.goroutinesIn(s)
	if working, found := w.findWork(s, own); found {
		w.idleSince = time.Time{}
		return working, false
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
	if doubted, found := w.findDoubt(s); found {
		return doubted, false
	}
	return Goroutine{}, len(own) == 0 || time.Since(w.idleSince) >= idleTime
}

// goroutinesIn returns the goroutines that certainly descend from the call. Some may be there twice.
func (w *Watch) goroutinesIn(s *snapshot) (own []stack) {
	for _, r := range s.profile {
		if r.owner == w.id {
			own = append(own, r.stack)
		}
	}
	for id, g := range s.dump {
		if s.owners[id] == w.id && id != w.root.id {
			own = append(own, g.stack)
		}
	}
	return own
}

// tooMany is the reason for a doubt that a dump could remove.
var tooMany = fmt.Sprintf("the program has more than %d goroutines, too many to look at each", maxDumped)

// findWork returns one of the call's goroutines that has work to finish.
func (w *Watch) findWork(s *snapshot, own []stack) (Goroutine, bool) {
	// The stack of "go library.Copy(...)" has no function of the application. Only a dump names its creator.
	startedByApplication := map[string]bool{}
	for id, g := range s.dump {
		if s.owners[id] != noWatch && g.parent != "" && w.app.owns(g.creator) {
			startedByApplication[g.entry()] = true
		}
	}
	for _, g := range own {
		if w.app.works(g) || startedByApplication[g.entry()] {
			return w.app.describe(g, ""), true
		}
	}
	for _, g := range own {
		if s.dump == nil && w.app.mayCopy(g) {
			return w.app.describe(g, tooMany), true
		}
	}
	return Goroutine{}, false
}

// findDoubt returns a goroutine that may descend from the call, although it lacks our label.
func (w *Watch) findDoubt(s *snapshot) (Goroutine, bool) {
	isNew := func(g stack) bool {
		kind := w.app.kindOf(g)
		count, profiled := s.unowned[kind]
		return count > w.baseline[kind] || !profiled // it may have begun between the profile and the dump
	}
	if s.dump == nil {
		for _, r := range s.profile {
			if r.owner == "" && isNew(r.stack) && w.app.mayCopy(r.stack) {
				return w.app.describe(r.stack, "it lacks the profiler label of the hook, and "+tooMany), true
			}
		}
		return Goroutine{}, false
	}
	for id, g := range s.dump {
		if s.owners[id] == unknownOwner && g.bubble == w.root.bubble && isNew(g.stack) && w.app.mayCopy(g.stack) {
			return w.app.describe(g.stack, "it lacks the profiler label of the hook, and the goroutine that started it has ended"), true
		}
	}
	return Goroutine{}, false
}
