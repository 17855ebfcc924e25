package spawned

import (
	"errors"
	"reflect"
	"runtime"
	"slices"
)

// startProbe starts a goroutine that describes itself on the returned channel, and then waits for end.
func startProbe(end <-chan struct{}) <-chan dumped {
	self := make(chan dumped, 1)
	go probe(self, end)
	return self
}

func probe(self chan<- dumped, end <-chan struct{}) {
	self <- current()
	<-end
}

func (s stack) isProbe() bool { return s.complete && s.entry() == nameOf(probe) }

// Prepare checks that the runtime shows goroutines in the way that this package expects. Call it
// once, before the first watch. If the check fails, the error says why, and no watch ends.
func (a *Application) Prepare() error {
	Detach(func() { a.blind = checkRuntime() })
	return a.blind
}

// checkRuntime starts a probe, and looks for it. The caller has the label of [Detach].
func checkRuntime() error {
	end := make(chan struct{})
	defer close(end)
	g := <-startProbe(end)
	if g.id == 0 || g.parent != current().id || !g.isProbe() || g.creator.Function != nameOf(startProbe) {
		return errors.New("runtime.Stack does not show which goroutine has started which")
	}

	// The probe may need a moment until it waits.
	const attempts = 20
	for range attempts {
		runtime.Gosched()
		probes := slices.DeleteFunc(takeProfile(), func(r record) bool { return !r.isProbe() || r.owner != noWatch })
		if len(probes) == 0 {
			return errors.New("the goroutine profile lacks labels or whole stacks, perhaps because of profstackdepth in GODEBUG")
		}
		if slices.ContainsFunc(probes, func(r record) bool { return r.parked }) {
			return nil
		}
	}
	return errors.New("the goroutine profile does not show which goroutines wait")
}

// nameOf returns the name that a function has in a stack.
func nameOf(function any) string {
	return runtime.FuncForPC(reflect.ValueOf(function).Pointer()).Name()
}
