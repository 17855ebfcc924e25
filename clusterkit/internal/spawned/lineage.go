package spawned

import (
	"sync"
)

// lineage follows the parent chains while a watch is open. A dump has the links between living
// goroutines. The execution trace adds those of parents that have exited.
type lineage struct {
	owners owners

	mu          sync.Mutex
	openWatches int
	// census is from before the first open watch. It spares a large program without the trace a dump.
	census census

	// looking guards the rest. It is held during a flush, for which a new call need not wait.
	// To replace the trace takes both locks.
	looking sync.Mutex
	trace   *tracing
	orphans orphans
}

// processLineage is shared by all nodes of the process, like the execution trace.
var processLineage lineage

// open counts a new watch, and starts the trace if the watch needs it. It returns the trace that covers
// the call, and what is known of the goroutines before it.
func (l *lineage) open(needsTrace bool) (*tracing, suspects) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.openWatches == 0 {
		l.begin(needsTrace)
	} else if needsTrace && l.trace.err() != nil {
		l.retryTrace()
	}
	l.openWatches++
	return l.trace, suspects{dumpBefore: l.orphans.dumps.Load(), censusBefore: l.census}
}

func (l *lineage) begin(needsTrace bool) {
	l.looking.Lock()
	defer l.looking.Unlock()
	l.owners.reset(map[GoroutineID]watchID{})
	l.census = nil
	l.trace = withoutTracing()
	if needsTrace {
		l.trace = startTracing(l.owners.update)
	}
	switch large := isLargeProgram(); {
	case large && !needsTrace:
		l.census = takeCensus()
	case !large || l.trace.err() != nil:
		l.orphans.update(takeDump()) // these are older than the call
	}
}

func (l *lineage) retryTrace() {
	l.looking.Lock()
	defer l.looking.Unlock()
	l.trace = startTracing(l.owners.update)
}

func (l *lineage) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.openWatches--
	if l.openWatches > 0 {
		return
	}
	l.looking.Lock()
	defer l.looking.Unlock()
	l.trace.stop()
	l.owners.reset(nil)
	l.orphans.since = nil
}

// stopwatch calls a function that costs processor time, unlike the wait for the trace.
type stopwatch func(func())

// dump returns all goroutines with their owners.
func (l *lineage) dump(timed stopwatch) (goroutines []dumped) {
	l.looking.Lock()
	defer l.looking.Unlock()
	var all map[GoroutineID]dumped
	owners := l.owners.during(func() {
		timed(func() { all = takeDump() })
		exited, foundOrphan := l.orphans.update(all)
		if foundOrphan {
			l.trace.flush()
		}
		changes := TraceGeneration{Children: childrenIn(all)}
		if l.trace.err() != nil {
			changes.Exited = exited
		}
		l.owners.update(changes)
	})
	for id, g := range all {
		g.owner = owners[id]
		g.orphanSince = l.orphans.since[id]
		goroutines = append(goroutines, g)
	}
	return goroutines
}

func childrenIn(dump map[GoroutineID]dumped) map[GoroutineID][]GoroutineID {
	children := map[GoroutineID][]GoroutineID{}
	for id, g := range dump {
		children[g.parent] = append(children[g.parent], id)
	}
	return children
}

// profile returns the goroutine profile, and the owners of all goroutines that can be in it.
func (l *lineage) profile(timed stopwatch) (profile []record, owners map[GoroutineID]watchID) {
	l.looking.Lock()
	defer l.looking.Unlock()
	l.trace.flush() // to forget the goroutines that have exited
	owners = l.owners.during(func() {
		timed(func() { profile = takeProfile() })
		l.trace.flush()
	})
	return profile, owners
}
