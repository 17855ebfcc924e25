package spawned

import (
	"context"
	"runtime/pprof"
)

// Detach calls f so that no watch follows the goroutines that f starts.
func Detach(f func()) {
	// The labels of this goroutine cannot be read, and thus not be restored. So f gets
	// another goroutine, whose panic is passed on.
	var panicked any
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		defer func() { panicked = recover() }()
		id := CurrentID()
		processLineage.owners.assign(id, noWatch)
		defer processLineage.owners.assign(id, noWatch) // the first watch may open while f runs
		pprof.Do(context.Background(), pprof.Labels(label, noWatch), func(context.Context) { f() })
	}()
	<-returned
	if panicked != nil {
		panic(panicked)
	}
}
