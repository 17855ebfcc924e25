// Package task runs functions that wait, such as requests and connections, many on one goroutine. On
// Linux, an event loop drives those of connections (loop.go).
//
// Waking a goroutine for each request often wakes a thread too, and each goroutine would send its
// few bytes alone. The tasks of a [Scheduler] are coroutines instead. They run in rounds, and what
// they have for the log or for a connection is sent together at the end of the round.
//
// Code that takes a [Task] is written as if it had a goroutine of its own. It waits with
// [Task.Sleep], and puts [Task.Leave] and [Task.Return] around everything else that may block.
package task

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
)

// Flusher sends what tasks have collected.
type Flusher interface{ Flush() }

// Task is a function of a [Scheduler], or an ordinary goroutine. Any goroutine may call Wake. Only the
// task itself calls the other methods.
//
// Invariants:
//   - While away == 0, the task shares its goroutine with its scheduler, and must not block.
//   - A task of a scheduler is in one state: running in a round, ready, parked, away, or spare.
//   - No Wake is lost. It makes a parked task ready, and otherwise leaves a token in signal.
type Task struct {
	// Trace gets the waits of the task's current request. It is nil until the task sets it.
	Trace *trace.Request

	scheduler *Scheduler
	// resume continues the coroutine until it calls yield, and stop ends it.
	resume func() (pause, bool)
	yield  func(pause) bool
	stop   func()
	// run is the function of the task. It is nil while the coroutine is spare.
	run func(*Task)
	// away counts the calls of Leave without Return. It is always positive without a scheduler.
	away int
	// flushers are the arguments of Defer since the last pause.
	flushers []Flusher

	mu sync.Mutex
	// parked is set while the task sleeps in its scheduler. Otherwise Wake uses signal.
	parked bool
	signal chan struct{}

	// timer calls Wake at the time alarm, if armed is set.
	timer *time.Timer
	alarm time.Time
	armed atomic.Bool
}

// pause is why a coroutine gives up its goroutine.
type pause int

const (
	sleeping pause = iota
	ready
	leaving
	done
)

// New returns a task for the calling goroutine.
func New() *Task { return &Task{away: 1, signal: make(chan struct{}, 1)} }

// Wake ends the current or the next Sleep. It does not block.
func (t *Task) Wake() {
	t.mu.Lock()
	parked := t.parked
	t.parked = false
	if !parked {
		select {
		case t.signal <- struct{}{}:
		default:
		}
	}
	t.mu.Unlock()
	if parked {
		t.scheduler.enqueue(t)
	}
}

// Sleep waits for Wake or until a time, which is never if it is zero. It may return earlier, so the
// caller checks its condition in a loop.
func (t *Task) Sleep(until time.Time) {
	if !until.IsZero() {
		t.setAlarm(until)
	}
	if t.away > 0 {
		<-t.signal
	} else {
		t.yield(sleeping)
	}
}

// setAlarm makes the timer wake the task no later than at a time. An earlier alarm stays, so a busy
// task rarely touches its timer.
func (t *Task) setAlarm(at time.Time) {
	if t.armed.Load() && !at.Before(t.alarm) {
		return
	}
	t.alarm = at
	t.armed.Store(true)
	if t.timer == nil {
		t.timer = time.AfterFunc(time.Until(at), t.ring)
	} else {
		t.timer.Reset(time.Until(at))
	}
}

func (t *Task) ring() {
	t.armed.Store(false)
	t.Wake()
}

// Yield lets the other tasks of the scheduler run.
func (t *Task) Yield() {
	if t.away == 0 {
		t.yield(ready)
	}
}

// Leave moves the task to a goroutine of its own, where it may block. Calls may be nested.
func (t *Task) Leave() {
	t.away++
	if t.away == 1 {
		t.yield(leaving)
	}
}

// Return undoes Leave.
func (t *Task) Return() {
	t.away--
	if t.away == 0 {
		t.yield(ready)
	}
}

// Defer calls f.Flush at the end of the round, once for all tasks. Outside of a round, it does so now.
func (t *Task) Defer(f Flusher) {
	if t.away > 0 {
		f.Flush()
	} else {
		t.flushers = append(t.flushers, f)
	}
}

// Close releases the timer of a task from [New].
func (t *Task) Close() {
	if t.timer != nil {
		t.timer.Stop()
		t.armed.Store(false)
	}
}
