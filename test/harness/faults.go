package harness

import (
	"context"
	"errors"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// KeepBusy runs twice as many busy processes as there are processors, until the
// test ends.
func KeepBusy(t *testing.T) {
	t.Helper()
	self, err := os.Executable()
	must(t, "own path", err)
	for range 2 * runtime.NumCPU() {
		p, err := localcluster.StartProgram([]string{self}, []string{spinVariable + "=1"}, os.DevNull)
		must(t, "spin", err)
		t.Cleanup(p.Close)
	}
}

// Intermittent is a fault that comes and goes.
type Intermittent struct {
	Begin, End func() error
	// Down is the time from Begin to End, and Up is the time until the next Begin.
	Down, Up time.Duration
}

// Start repeats the fault until stop is called or the test ends. The node then runs again.
func (f Intermittent) Start(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var repeating sync.WaitGroup
	repeating.Go(func() {
		for ctx.Err() == nil {
			err := f.Begin()
			_ = sleep.For(ctx, f.Down)
			if err := errors.Join(err, f.End()); err != nil && t.Context().Err() == nil {
				t.Errorf("fault: %v", err)
				return
			}
			_ = sleep.For(ctx, f.Up)
		}
	})
	stop = func() {
		cancel()
		repeating.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// Suspension suspends the process of a node again and again.
func Suspension(c *localcluster.Cluster, node int, down, up time.Duration) Intermittent {
	return Intermittent{
		Begin: func() error { return c.Pause(node) },
		End:   func() error { return c.Continue(node) },
		Down:  down,
		Up:    up,
	}
}

// Starvation lets a node run for 50 of every 300 ms, as on an overcommitted host.
func Starvation(c *localcluster.Cluster, node int) Intermittent {
	return Suspension(c, node, 250*time.Millisecond, 50*time.Millisecond)
}
