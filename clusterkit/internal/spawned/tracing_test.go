package spawned

import (
	"bytes"
	"io"
	"runtime/trace"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func takeFlightRecorder(t *testing.T) *trace.FlightRecorder {
	recorder := trace.NewFlightRecorder(trace.FlightRecorderConfig{})
	if err := recorder.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(recorder.Stop)
	return recorder
}

func takeStream(t *testing.T) {
	if err := trace.Start(io.Discard); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(trace.Stop)
}

// tellsOrphansApart has one orphan of the hook, and one of a server.
func tellsOrphansApart(t *testing.T) {
	end := make(chan struct{})
	w := watch(t, func() { go startTracedPump(end) })
	go startTracedPump(t.Context().Done())
	synctest.Wait()
	if got := staysOpen(t, w); got.Doubt != "" {
		t.Errorf("the watch waits for %+v", got)
	}
	close(end)
	endsSoon(t, w)
}

func TestAWatchWorksBesideTheProgramsFlightRecorder(t *testing.T) {
	recorder := takeFlightRecorder(t)
	synctest.Test(t, tellsOrphansApart)
	trace.Log(t.Context(), "test", "after the watch")
	var recorded bytes.Buffer
	if _, err := recorder.WriteTo(&recorded); err != nil || !strings.Contains(recorded.String(), "after the watch") {
		t.Errorf("the program's recorder has stopped: %v", err)
	}
}

func TestAWatchWorksBesideTheProgramsTrace(t *testing.T) {
	takeStream(t)
	synctest.Test(t, tellsOrphansApart)
}

func TestAProgramCanStartItsFlightRecorderDuringAWatch(t *testing.T) {
	traced, started, end := make(chan struct{}), make(chan struct{}), make(chan struct{})
	w := watch(t, func() {
		go func() {
			<-traced
			go func() { startTracedCopy(end); close(started) }()
		}()
	})
	t.Run("recorder", func(t *testing.T) { takeFlightRecorder(t) })
	close(traced)
	<-started
	if got := staysOpen(t, w); got.Doubt != "" {
		t.Errorf("the watch waits for %+v", got)
	}
	close(end)
	awaitDone(t, w)
	if trace.IsEnabled() {
		t.Error("the trace outlasts the watch")
	}
}

func TestWithoutTheTraceAWatchStillWaitsForTheHook(t *testing.T) {
	takeFlightRecorder(t)
	takeStream(t)
	for _, tc := range hookCases {
		if !tc.awaited {
			continue
		}
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				go startTracedPump(t.Context().Done()) // an orphan from before the call
				synctest.Wait()
				end := make(chan struct{})
				w := watch(t, func() { tc.hook(end) })
				synctest.Wait()
				staysOpen(t, w)
				close(end)
				endsSoon(t, w)
			})
		})
	}
}

func TestWithoutTheTraceAWatchWaitsUntilAnOrphanExits(t *testing.T) {
	takeFlightRecorder(t)
	takeStream(t)
	synctest.Test(t, func(t *testing.T) {
		w := watch(t, func() { go func() {}() })
		end := make(chan struct{})
		go startTracedPump(end)
		synctest.Wait()
		if got := staysOpen(t, w); !strings.Contains(got.Doubt, "flight recorder") {
			t.Errorf("the watch waits for %+v", got)
		}
		<-time.After(time.Hour)
		staysOpen(t, w)
		close(end)
		endsSoon(t, w)
	})
}

func TestGoroutinesThatExitAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		watch(t, func() { go relay(10000, t.Context().Done()) })
		synctest.Wait()
		if _, owners := processLineage.profile(withoutSpan); len(owners) == 0 || len(owners) > 100 {
			t.Errorf("%d goroutines have owners", len(owners))
		}
	})
}
