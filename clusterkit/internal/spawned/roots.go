package spawned

import (
	"context"
	"maps"
	"runtime/pprof"
	"sync"
)

// label is the key of the profiler label. Its value is the owner of the goroutine: the ID of a
// [Watch], or noWatch.
const label = "clusterkit_hook"

// noWatch is the owner of goroutines that are known to belong to no watch.
const noWatch = "none"

// unknownOwner is the owner of a goroutine whose line of parents ends at one that has ended.
const unknownOwner = ""

// roots has the owners of the goroutines that call a watched or a detached function, by goroutine
// ID. Everything that descends from a root has its owner. The process may have several nodes, so they
// share the map. It is empty while no watch is open.
var roots = struct {
	sync.Mutex
	owners      map[string]string
	openWatches int
}{owners: map[string]string{}}

// addRoot gives the calling goroutine an owner.
func addRoot(owner string) dumped {
	g := current()
	roots.Lock()
	defer roots.Unlock()
	if owner != noWatch {
		roots.openWatches++
	}
	if roots.openWatches > 0 {
		roots.owners[g.id] = owner
	}
	return g
}

// removeRoot is called for the root of a watch that is done.
func removeRoot(id string) {
	roots.Lock()
	defer roots.Unlock()
	delete(roots.owners, id)
	roots.openWatches--
	if roots.openWatches == 0 {
		clear(roots.owners)
	}
}

// ownersIn returns the owner of each goroutine in the dump, by its ID.
func ownersIn(dump map[string]dumped) map[string]string {
	roots.Lock()
	owners := maps.Clone(roots.owners)
	roots.Unlock()
	var ownerOf func(id string) string
	ownerOf = func(id string) string {
		if owner, known := owners[id]; known {
			return owner
		}
		g, alive := dump[id]
		switch {
		case !alive:
			owners[id] = unknownOwner
		case g.parent == "":
			owners[id] = noWatch
		default:
			owners[id] = ownerOf(g.parent)
		}
		return owners[id]
	}
	for id := range dump {
		ownerOf(id)
	}
	return owners
}

// labelAsUnwatched gives the calling goroutine the owner noWatch, and these other labels.
func labelAsUnwatched(keysAndValues ...string) {
	labels := pprof.Labels(append(keysAndValues, label, noWatch)...)
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), labels))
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
		labelAsUnwatched()
		addRoot(noWatch)
		f()
	}()
	<-returned
	if panicked != nil {
		panic(panicked)
	}
}
