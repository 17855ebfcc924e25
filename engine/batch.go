package engine

import (
	"sync"
	"time"
)

// This file gathers the writes of many clients, so that they share one fsync and one frame.

const (
	// busyClients is the number of clients with uncommitted entries from which on the
	// next entries wait for a batch.
	busyClients = 4
	// pauseFactor limits the pause after a commit, as a multiple of the time that the commit took.
	pauseFactor = 2
	// maxBatchDelay limits the time between two batches if nothing is committed.
	maxBatchDelay = 5 * time.Millisecond
)

// flushSchedule decides when new entries of clients are written to the log and sent to the
// other nodes. Each time costs every node a write, an fsync and frames, whatever the
// number of entries. With many clients, small batches would take most of the processor
// time.
//
// So a node with many clients sends a batch and waits until it is committed. It then pauses
// while the clients get their responses and send their next requests. The pause ends when:
//
//   - as many clients have written as in the recent batches,
//   - half as many have, and the log is about to be written anyway, or
//   - it has taken twice as long as the commit.
//
// The second rule brings the primaries into step, so that their batches share the fsyncs. A node
// with few clients never waits, however many commands each of them sends at once.
type flushSchedule struct {
	mu sync.Mutex
	// gathered is how many clients have appended entries since the last batch. pending is
	// how many did so before that batch, and after the last commit.
	gathered, pending int
	// expected is the number of clients in the largest recent batch. Each batch lowers it by an eighth.
	expected int
	// began is when the last batch began, or zero if entries were committed since.
	began time.Time
	// next is the earliest time of the next batch. due fires then.
	next time.Time
	due  *time.Timer
}

// newFlushSchedule returns a schedule whose first batch may begin at once.
func newFlushSchedule() *flushSchedule {
	b := &flushSchedule{due: time.NewTimer(maxBatchDelay)}
	b.due.Stop()
	return b
}

// Add records that clients have appended entries. 0 stands for a write to the log that cannot wait, such
// as the entries of another primary. The caller must then begin a batch, unless it is too early.
func (b *flushSchedule) Add(clients int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.gathered += clients
	enough := b.expected
	if clients == 0 {
		enough /= 2
	}
	isPausing := b.began.IsZero() && !b.next.IsZero()
	if isPausing && b.gathered >= enough {
		b.next = time.Time{}
		b.due.Stop()
	}
}

// Early reports whether it is too early for the next batch.
func (b *flushSchedule) Early(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return now.Before(b.next)
}

// Begin begins a batch with everything that was added, unless it is too early.
func (b *flushSchedule) Begin(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now.Before(b.next) {
		return false
	}
	b.pending += b.gathered
	b.gathered = 0
	if b.pending >= busyClients {
		b.expected = max(b.pending, b.expected*7/8)
		b.began = now
		b.wait(now, maxBatchDelay)
	}
	return true
}

// Committed records that entries of clients were committed.
func (b *flushSchedule) Committed(now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pending = 0
	if !b.began.IsZero() {
		b.wait(now, min(pauseFactor*now.Sub(b.began), b.next.Sub(now)))
		b.began = time.Time{}
	}
}

// Due returns a channel that receives when a batch that had to wait may begin.
func (b *flushSchedule) Due() <-chan time.Time { return b.due.C }

// wait sets the time of the next batch. The caller holds the lock.
func (b *flushSchedule) wait(now time.Time, d time.Duration) {
	b.next = now.Add(d)
	b.due.Reset(d)
}
