package logqueue

import "time"

const (
	// stallTimeout is how long a flush waits for one write before the log counts as stalled.
	stallTimeout = time.Second
	// backlogTimeout is how long Flush waits for all lines.
	backlogTimeout = 3 * time.Second
	// lastLinesTimeout is how long Flush then waits for the newest lastLines.
	lastLinesTimeout = 2 * time.Second
	lastLines        = 10
	// briefTimeout limits FlushBriefly.
	briefTimeout = 250 * time.Millisecond
)

// Flush waits until the queued lines are written. It gives up when it has waited a second for one
// write, and later calls do not wait for that write again. If the log is only slow, Flush skips to
// the last lines after three seconds, and returns after five.
func (q *Queue) Flush() {
	if timedOut := q.wait(backlogTimeout); !timedOut {
		return
	}
	q.mu.Lock()
	q.keepNewest(lastLines)
	q.mu.Unlock()
	q.wait(lastLinesTimeout)
}

// FlushBriefly is [Queue.Flush] for a node that has failed, and delays the failover until its
// process ends. It returns after a quarter of a second at the latest.
func (q *Queue) FlushBriefly() { q.wait(briefTimeout) }

// Close flushes the queue. Its loggers still work. After the last Close, each of their calls
// flushes too, so that no line is written after the program or its test has ended.
func (q *Queue) Close() {
	q.mu.Lock()
	q.users--
	q.mu.Unlock()
	q.Flush()
}

// wait returns when the queue is empty, when the log has stalled, or after the timeout.
func (q *Queue) wait(timeout time.Duration) (timedOut bool) {
	deadline := time.After(timeout)
	for {
		idle, untilStall := q.progress()
		if idle == nil || untilStall <= 0 {
			return false
		}
		select {
		case <-idle:
			return false
		case <-deadline:
			return true
		case <-time.After(untilStall):
		}
	}
}

// progress returns the channel idle, and the time after which the log may count as stalled.
func (q *Queue) progress() (idle <-chan struct{}, untilStall time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.writing {
		return q.idle, stallTimeout
	}
	if q.awaitedSince.IsZero() {
		q.awaitedSince = time.Now()
	}
	return q.idle, stallTimeout - time.Since(q.awaitedSince)
}
