package spawned

import (
	"context"
	"errors"
	"reflect"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
)

// Prepare checks that the runtime shows goroutines in the way that this package expects. Call it
// once, before the first watch. If the check fails, the error says why, and no watch ends.
//
// Prepare adds our label to those of the calling goroutine, with the owner "none". The servers and
// jobs that it starts afterwards inherit that label, so no watch has to doubt them.
func (a *Application) Prepare() error {
	o := &a.observer
	o.mu.Lock()
	defer o.mu.Unlock()
	o.timed(func() {
		var inherited []record
		inherited, a.blind = probeRuntime()
		// With several records, other goroutines prepare at the same time, and have other labels.
		if len(inherited) == 1 && inherited[0].owner == "" {
			labelAsUnwatched(labelsIn(inherited[0].labels)...)
		}
	})
	return a.blind
}

// probeOwner is the value of our label on the goroutine that tests it.
const probeOwner = "probe"

// The probes are goroutines with known entries. Each reports itself, and waits for the end.

func labelledProbe(self chan<- dumped, end <-chan struct{}, ended func()) {
	defer ended()
	self <- current()
	<-end
}

func inheritingProbe(self chan<- dumped, end <-chan struct{}, ended func()) {
	labelledProbe(self, end, ended)
}

// probeRuntime starts a goroutine with the caller's labels, and one that inherits ours. Then it
// looks for them. inherited has a record of the first kind for each set of labels.
func probeRuntime() (inherited []record, err error) {
	self, end := make(chan dumped), make(chan struct{})
	var probes sync.WaitGroup
	defer probes.Wait()
	defer close(end)
	probes.Add(2)

	go inheritingProbe(self, end, probes.Done)
	if g := <-self; g.id == "" || g.parent != current().id || g.entry() != nameOf(inheritingProbe) || g.creator.Function != nameOf(probeRuntime) {
		err = errors.New("runtime.Stack does not show which goroutine has started which")
	}
	Detach(func() {
		pprof.Do(context.Background(), pprof.Labels(label, probeOwner), func(context.Context) {
			go labelledProbe(self, end, probes.Done)
		})
	})
	<-self
	if err != nil {
		return nil, err
	}

	// The probes may need a moment until they wait.
	const attempts = 20
	for range attempts {
		runtime.Gosched()
		profile := takeProfile()
		isProbe := func(r record) bool { return r.complete && r.entry() == nameOf(labelledProbe) && r.owner == probeOwner }
		if !slices.ContainsFunc(profile, isProbe) {
			return nil, errors.New("the goroutine profile lacks labels or whole stacks, perhaps because of profstackdepth in GODEBUG")
		}
		if slices.ContainsFunc(profile, func(r record) bool { return isProbe(r) && r.parked }) {
			inherited = slices.DeleteFunc(profile, func(r record) bool { return r.entry() != nameOf(inheritingProbe) })
			slices.SortFunc(inherited, func(a, b record) int { return strings.Compare(a.labels, b.labels) })
			return slices.CompactFunc(inherited, func(a, b record) bool { return a.labels == b.labels }), nil
		}
	}
	return nil, errors.New("the goroutine profile does not show which goroutines wait")
}

// nameOf returns the name that a function has in a stack.
func nameOf(function any) string {
	return runtime.FuncForPC(reflect.ValueOf(function).Pointer()).Name()
}
