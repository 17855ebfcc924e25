package spawned

import (
	"context"
	"runtime/pprof"
	"strings"
	"sync"
)

// origin is the top of a parent chain. All goroutines of the chain share the pointer.
type origin struct {
	// lostParent is set if the chain ends at an orphan: a goroutine whose parent exited before any
	// dump showed it. It is the ID of that parent.
	lostParent goroutineID
	// creator is the function that started the orphan.
	creator string
	// firstDump is the number of the first dump that showed the orphan.
	firstDump uint64
}

// unrelated is the origin of the goroutines that descend from the runtime or from [Detach].
var unrelated = &origin{}

// lineage remembers the origins of goroutines from one dump to the next, so that a parent chain
// survives the exit of a parent. It is empty while no watch is open.
type lineage struct {
	mu          sync.Mutex
	origins     map[goroutineID]*origin
	dumps       uint64
	openWatches int
}

// processLineage is shared by all nodes of the process, like the IDs of goroutines.
var processLineage = lineage{origins: map[goroutineID]*origin{}}

// open starts a new chain at the goroutine that makes a watched call. It also returns the number of
// the last dump before the call.
func (l *lineage) open(caller goroutineID) (root *origin, lastDump uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.openWatches++
	l.origins[caller] = &origin{}
	return l.origins[caller], l.dumps
}

func (l *lineage) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.openWatches--
	if l.openWatches == 0 {
		clear(l.origins)
	}
}

// detach removes a goroutine and its future children from the chain of its parent.
func (l *lineage) detach(id goroutineID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.openWatches > 0 {
		l.origins[id] = unrelated
	}
}

// trace takes a dump. It returns all goroutines with their origins, and the number of the dump.
func (l *lineage) trace() (goroutines []dumped, number uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dumps++
	dump := takeDump()
	alive := make(map[goroutineID]*origin, len(dump))
	for _, g := range dump {
		g.origin = l.originOf(g, dump)
		alive[g.id] = g.origin
		goroutines = append(goroutines, g)
	}
	l.origins = alive // a goroutine that has exited gets no more children
	return goroutines, l.dumps
}

// originOf follows the parents of a goroutine, and records the result. The lock is held.
func (l *lineage) originOf(g dumped, dump map[goroutineID]dumped) *origin {
	if known := l.origins[g.id]; known != nil {
		return known
	}
	parent, parentIsAlive := dump[g.parent]
	switch {
	case g.parent == 0:
		l.origins[g.id] = unrelated
	case parentIsAlive:
		l.origins[g.id] = l.originOf(parent, dump)
	case l.origins[g.parent] != nil:
		l.origins[g.id] = l.origins[g.parent]
	default:
		creator := strings.Clone(g.creator.Function) // a substring would keep the whole dump in memory
		l.origins[g.id] = &origin{lostParent: g.parent, creator: creator, firstDump: l.dumps}
	}
	return l.origins[g.id]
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
		id := current().id
		processLineage.detach(id)
		defer processLineage.detach(id) // the first watch may open while f runs
		pprof.Do(context.Background(), pprof.Labels(label, noWatch), func(context.Context) { f() })
	}()
	<-returned
	if panicked != nil {
		panic(panicked)
	}
}
