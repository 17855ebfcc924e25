package task

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// runAll runs the functions as the tasks of one scheduler, until all have ended.
func runAll(tasks ...func(*Task)) {
	woken := make(chan struct{}, 1)
	g := NewScheduler(func() {
		select {
		case woken <- struct{}{}:
		default:
		}
	})
	defer g.Close()
	for _, run := range tasks {
		g.Go(run)
	}
	var round Round
	for {
		g.Run(&round)
		if live, _ := g.Len(); live == 0 {
			return
		}
		<-woken
	}
}

type flusher struct{ flush func() }

func (f *flusher) Flush() { f.flush() }

func TestRoundFlushesOnceAtItsEnd(t *testing.T) {
	var events []string
	f := &flusher{func() { events = append(events, "flush") }}
	twice := func(t *Task) {
		for range 2 {
			events = append(events, "task")
			t.Defer(f)
			t.Yield()
		}
	}
	runAll(twice, twice)
	if want := []string{"task", "task", "flush", "task", "task", "flush"}; !slices.Equal(events, want) {
		t.Errorf("got %v", events)
	}
}

func TestOthersRunWhileATaskBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // it reports a deadlock
		pipe, got := make(chan int), 0
		runAll(func(t *Task) {
			t.Leave()
			t.Leave()
			t.Return()
			defer t.Return()
			got = <-pipe
		}, func(*Task) { pipe <- 1 })
		if got != 1 {
			t.Errorf("got %d", got)
		}
	})
}

func TestSleepEndsAtTheEarliestAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sleep := func(task *Task) {
			start := time.Now()
			task.Wake()
			task.Sleep(start.Add(time.Hour))
			for end := start.Add(time.Second); time.Now().Before(end); {
				task.Sleep(end)
			}
			if took := time.Since(start); took != time.Second {
				t.Errorf("it has slept for %s", took)
			}
		}
		runAll(sleep)
		alone := New()
		defer alone.Close()
		sleep(alone)
	})
}

func TestNoWakeIsLost(t *testing.T) {
	const turns = 2000
	var taken atomic.Int64
	play := func(t *Task) {
		for i := range turns {
			var done atomic.Bool
			go func() {
				done.Store(true)
				t.Wake()
			}()
			if i%3 == 0 {
				t.Leave()
			}
			for !done.Load() {
				t.Sleep(time.Time{})
			}
			if taken.Add(1); i%3 == 0 {
				t.Return()
			}
		}
	}
	if runAll(play, play, play); taken.Load() != 3*turns {
		t.Errorf("%d turns", taken.Load())
	}
}
