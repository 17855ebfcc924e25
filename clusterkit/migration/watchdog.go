package migration

import (
	"fmt"
	"time"
)

const (
	// stuckAfter is how long a copy with a known problem may make no progress before it is stuck.
	stuckAfter = 30 * time.Second
	// unexplainedAfter applies if no problem is known. It is longer, because some normal steps show
	// no progress, such as the deletion of the partition's earlier data.
	unexplainedAfter = time.Minute
	// stuckFailures is the number of failed attempts without progress after which a copy is stuck.
	stuckFailures = 3
	// failureMemory is how long failures count after the last one, while the copy waits in the queue.
	failureMemory = 2 * time.Minute
	// largeStepBytes is the size of a large chunk or log entry, which counts only when it is complete.
	largeStepBytes = 16 << 20
)

// Watchdog decides whether a copy is stuck: it makes no progress or keeps failing, and is not merely
// paused, queued or throttled. All times are measured from the start of the copy. The zero value is
// ready to use.
type Watchdog struct {
	// bytes of the snapshot and the log up to committed had arrived at the last observation.
	bytes, committed uint64
	// mostBytes is the most that any attempt has received.
	mostBytes uint64
	// activeAt is when the copy last made progress, or waited for its turn.
	activeAt time.Duration

	// failures counts the failed attempts since one got further than all before it.
	failures                  int
	firstFailure, lastFailure time.Duration
	lastError                 error
}

// Observe records the state of the copy: the bytes of the snapshot that the current attempt has
// received, and the last committed log entry of the replica.
func (w *Watchdog) Observe(now time.Duration, bytes, committed uint64) {
	if bytes != w.bytes || committed != w.committed {
		w.activeAt = now
	}
	if bytes > w.mostBytes || committed != w.committed {
		w.failures = 0
	}
	w.bytes = bytes
	w.committed = committed
	w.mostBytes = max(w.mostBytes, bytes)
}

// Excuse restarts the timer if the facts show that the copy waits for its turn.
func (w *Watchdog) Excuse(now time.Duration, f Facts) {
	isQueued := (f.Needed && !f.Slot || f.Queued) && f.Stalled == "" && f.Unwritten == ""
	if f.InSync || f.Paused || f.Busy || isQueued {
		w.activeAt = now
	}
}

// Failed records a failed attempt.
func (w *Watchdog) Failed(now time.Duration, err error) {
	if w.failures == 0 {
		w.firstFailure = now
	}
	w.failures++
	w.lastFailure = now
	w.lastError = err
}

// Stuck returns why the copy is stuck, or "" if it is not. share is the rate in bytes per second that
// the throttle leaves to this copy, or 0 without a limit.
func (w *Watchdog) Stuck(now time.Duration, f Facts, share float64) (cause string) {
	if f.InSync || f.Paused {
		return ""
	}
	keepsFailing := w.failures >= stuckFailures && now-w.firstFailure >= stuckAfter
	if keepsFailing && now-w.lastFailure < failureMemory {
		return fmt.Sprintf("%d attempts have failed: %v", w.failures, w.lastError)
	}

	f.Silent = 0 // a throttled source is silent too
	phase, problem := f.Phase()
	patience := stuckAfter.Seconds()
	if problem == "" {
		problem = fmt.Sprintf("it stays in the phase %q: check the logs of this node and of the primary %s", phase, f.Primary)
		patience = unexplainedAfter.Seconds()
		if share > 0 {
			patience += largeStepBytes / share
		}
	}
	idle := now - w.activeAt
	if idle.Seconds() < patience {
		return ""
	}
	return fmt.Sprintf("no progress for %v: %s", idle.Truncate(time.Second), problem)
}
