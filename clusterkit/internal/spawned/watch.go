// Package spawned tells when the goroutines that a function has started are done with their work.
//
// A goroutine inherits the profiler labels of the one that starts it. So a label finds all
// goroutines of a call, however they were started. Some of them belong to libraries and never end,
// such as those of a connection pool. [Application] tells them from those that do the work.
package spawned

import (
	"context"
	"runtime/pprof"
	"strconv"
	"sync/atomic"
	"time"
)

// label is the key of the profiler label. Its value identifies a [Watch].
const label = "clusterkit_hook"

const (
	// Interval is the time between two checks of a watch.
	Interval = 100 * time.Millisecond
	// idleChecks is how often all remaining goroutines must be idle before a watch is done. One
	// check is not enough: a worker that was just handed a task looks parked until it runs.
	idleChecks = 5
)

// watches numbers the watches of the process, which may have several nodes.
var watches atomic.Uint64

// Watch follows the goroutines of one call. Only one goroutine at a time may use it.
type Watch struct {
	app *Application
	id  string
	// checked is the time of the last check, or of the return of the call.
	checked time.Time
	// idle counts the checks that found only idle goroutines, since one of the application was seen.
	idle int
	// entries has the functions of libraries that the application has called with a go statement.
	entries map[string]bool
}

// Watch returns a watch for a new call.
func (a *Application) Watch() *Watch {
	return &Watch{app: a, id: strconv.FormatUint(watches.Add(1), 10)}
}

// Run calls f. The watch follows all goroutines that f starts, and those that they start.
func (w *Watch) Run(ctx context.Context, f func(context.Context)) {
	defer func() { w.checked = time.Now() }()
	pprof.Do(ctx, pprof.Labels(label, w.id), f)
}

// Check reports whether the goroutines are done. If not, it returns one that works, or the zero
// value while it is not certain yet that they are idle. The caller waits [Interval] between checks.
func (w *Watch) Check() (working Goroutine, done bool) {
	stacks := w.app.profile.after(w.checked)[w.id]
	w.checked = time.Now()
	if len(stacks) == 0 {
		return Goroutine{}, true
	}
	for _, s := range stacks {
		if w.entries[s.entry()] || w.app.works(s) {
			w.idle = 0
			return w.app.describe(s), false
		}
	}
	for _, s := range stacks {
		if !s.parked() {
			// The count stays, or a database under steady load would never be idle often enough.
			return w.app.describe(s), false
		}
	}
	w.idle++
	if w.idle < idleChecks {
		return Goroutine{}, false
	}

	// The stack of "go library.Copy(...)" has no function of the application. Only a dump of all
	// goroutines names their creators. It stops the program briefly, so it comes last.
	w.entries = entriesStartedBy(w.app.owns)
	for _, s := range stacks {
		if w.entries[s.entry()] {
			w.idle = 0
			return w.app.describe(s), false
		}
	}
	return Goroutine{}, true
}

// Detach calls f so that no watch follows the goroutines that f starts.
func Detach(f func()) {
	// The labels of this goroutine cannot be read, and thus not be restored. So f gets
	// another goroutine, whose panic is passed on.
	var panicked any
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		defer func() { panicked = recover() }()
		pprof.SetGoroutineLabels(context.Background())
		f()
	}()
	<-returned
	if panicked != nil {
		panic(panicked)
	}
}
