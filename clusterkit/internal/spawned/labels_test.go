package spawned

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"runtime"
	"runtime/pprof"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// inSpan calls f like a tracer that knows nothing of the hook's context.
func inSpan(f func()) {
	pprof.Do(context.Background(), pprof.Labels("span", "17"), func(context.Context) { f() })
}

func idleConnection(end <-chan struct{}) { <-end }

// inBothSizes runs a test in a small program, and in one with too many goroutines for a dump.
func inBothSizes(t *testing.T, test func(t *testing.T)) {
	t.Run("small", func(t *testing.T) { synctest.Test(t, test) })
	t.Run("large", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			end := make(chan struct{})
			defer close(end)
			for range maxDumped {
				go idleConnection(end)
			}
			synctest.Wait()
			test(t)
		})
	})
}

func TestWorkIsAwaitedWhateverItsLabels(t *testing.T) {
	for name, start := range map[string]func(end chan struct{}){
		"the hook starts it in a span":    func(end chan struct{}) { inSpan(func() { go copyPartitionData(end) }) },
		"the hook starts it after a span": func(end chan struct{}) { inSpan(func() {}); go copyPartitionData(end) },
		"it works in a span":              func(end chan struct{}) { go inSpan(func() { copyPartitionData(end) }) },
		"it works after a span": func(end chan struct{}) {
			go func() { inSpan(func() {}); copyPartitionData(end) }()
		},
		"its starter has dropped the labels, and ended": func(end chan struct{}) {
			go func() { pprof.SetGoroutineLabels(context.Background()); go copyPartitionData(end) }()
		},
		"a WaitGroup runs it": func(end chan struct{}) {
			go inSpan(func() { new(sync.WaitGroup).Go(func() { copyPartitionData(end) }) })
		},
		"it is too deep for the profile": func(end chan struct{}) { go inSpan(func() { go recurse(500, end) }) },
		"it calls only a library": func(end chan struct{}) {
			r, w := io.Pipe()
			Detach(func() { go func() { <-end; _ = w.Close() }() })
			go inSpan(func() { go bufio.NewScanner(r).Scan() })
		},
		"the program has others of its kind": func(end chan struct{}) { inSpan(func() { go idleConnection(end) }) },
	} {
		t.Run(name, func(t *testing.T) {
			inBothSizes(t, func(t *testing.T) {
				end := make(chan struct{})
				w := watch(t, func() { start(end) })
				synctest.Wait()
				if got := staysOpen(t, w); got.Function == "" {
					t.Error("the watch names no goroutine")
				}
				close(end)
				awaitDone(t, w)
			})
		})
	}
}

// The second call begins while the goroutine of the first one runs, and outlasts it.
func TestAnEarlierCallHidesNoGoroutineOfALaterOne(t *testing.T) {
	inBothSizes(t, func(t *testing.T) {
		app := NewApplication()
		call := func(end chan struct{}) *Watch {
			defer synctest.Wait()
			return watchIn(t, app, func() { go inSpan(func() { go copyPartitionData(end) }) })
		}
		firstEnd, secondEnd := make(chan struct{}), make(chan struct{})
		first := call(firstEnd)
		staysOpen(t, first)
		second := call(secondEnd)
		close(firstEnd)
		synctest.Wait()
		staysOpen(t, second)
		close(secondEnd)
		awaitDone(t, first)
		awaitDone(t, second)
	})
}

// A server accepts connections during the hook. Each handler starts a lasting goroutine, and ends.
func TestTheProgramsOwnGoroutinesHoldUpNoWatch(t *testing.T) {
	inBothSizes(t, func(t *testing.T) {
		app := NewApplication()
		if err := app.Prepare(); err != nil {
			t.Fatal(err)
		}
		connections, end := make(chan struct{}), make(chan struct{})
		defer close(end)
		go func() {
			for range connections {
				go func() { go copyPartitionData(end) }()
			}
		}()
		w := watchIn(t, app, func() {
			connections <- struct{}{}
			close(connections)
			Detach(func() { go copyPartitionData(end) })
		})
		synctest.Wait()
		awaitDone(t, w)
	})
}

func TestInASmallProgramParentsClearAGoroutineWithOtherLabels(t *testing.T) {
	end := make(chan struct{})
	defer close(end)
	w := watch(t, func() {
		Detach(func() { inSpan(func() { go copyPartitionData(end) }) })
	})
	inSpan(func() { go copyPartitionData(end) })
	awaitDone(t, w)
}

func TestPrepareAddsToTheLabelsOfItsCaller(t *testing.T) {
	pprof.Do(context.Background(), pprof.Labels("service", `a "b":"c"`), func(context.Context) {
		if err := NewApplication().Prepare(); err != nil {
			t.Fatal(err)
		}
		var profile strings.Builder
		if _ = pprof.Lookup("goroutine").WriteTo(&profile, 1); !strings.Contains(profile.String(), `{"clusterkit_hook":"none", "service":"a \"b\":\"c\""}`) {
			t.Errorf("the caller lacks a label:\n%s", profile.String())
		}
	})
}

func TestALargeProgramIsLookedAtRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end := make(chan struct{})
		defer close(end)
		for range maxDumped {
			go idleConnection(end)
		}
		app := NewApplication()
		const took = 20 * time.Millisecond
		app.observer.timed(func() { <-time.After(took) })
		<-time.After(restFactor*took - time.Millisecond)
		if app.snapshotAfter(0) != nil {
			t.Error("the observer does not rest")
		}
		<-time.After(time.Millisecond)
		if app.snapshotAfter(0).dump != nil {
			t.Error("the program was stopped for a dump")
		}
	})
}

// GODEBUG can take the stacks out of the profile. It stands for a release of Go that changes the format.
func TestNoWatchEndsIfTheRuntimeShowsTooLittle(t *testing.T) {
	const setting = "profstackdepth=1"
	if godebug, _ := os.LookupEnv("GODEBUG"); godebug != setting {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(cmd.Environ(), "GODEBUG="+setting)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v with %s:\n%s", err, runtime.Version(), out)
		}
		return
	}
	app := NewApplication()
	if app.Prepare() == nil {
		t.Error("the check passes")
	}
	if got := staysOpen(t, watchIn(t, app, func() {})); !strings.Contains(got.Doubt, "profstackdepth") {
		t.Errorf("the watch waits for %+v", got)
	}
}
