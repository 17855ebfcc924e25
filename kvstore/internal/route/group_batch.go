package route

import (
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

const (
	// busySubmissions is the number of concurrent submissions from which new ones wait to share a group.
	busySubmissions = 4
	// maxGroupDelay limits that wait, because the running ones may be stuck on an unavailable partition.
	maxGroupDelay = 10 * time.Millisecond
)

// groupBatcher decides when the submissions of [txn.Waitlist.Gather] start. On a quiet node, that is at the
// end of their round. On a busy one, they wait for the running group, as writes wait for a group commit. They
// then wait a little longer, so that the clients of that group can join with their next requests. Otherwise
// the clients would drift apart into ever smaller groups.
type groupBatcher struct {
	waitlist *txn.Waitlist

	mu sync.Mutex
	// active counts the submissions whose callers wait for a result, and gathered those of them that have
	// not started. peak is the most that were active since the last start.
	active, gathered, peak int
	// startedAt is the time of the last start, and gatheredAt that of the first submission since.
	startedAt, gatheredAt time.Time
	// returnsBy is the end of the wait for the clients of the last group.
	returnsBy time.Time
	// timer calls Flush at the time alarm.
	timer *time.Timer
	alarm time.Time
}

// add gathers a submission. The caller must call [groupBatcher.done] when it no longer waits for the result.
func (b *groupBatcher) add(t *task.Task, s *txn.Submission) {
	b.waitlist.Gather(s)
	b.mu.Lock()
	if b.gathered == 0 {
		b.gatheredAt = time.Now()
	}
	b.gathered++
	b.active++
	b.peak = max(b.peak, b.active)
	b.mu.Unlock()
	t.Defer(b)
}

// done records that a submission has ended. The caller must then have Flush called.
func (b *groupBatcher) done() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.active--
	now := time.Now()
	b.returnsBy = now.Add(now.Sub(b.startedAt) / 2)
}

// Flush implements [task.Flusher]. It starts the gathered submissions, or sets the timer for that.
func (b *groupBatcher) Flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.gathered == 0 {
		return
	}
	now := time.Now()
	if due := b.due(); now.Before(due) {
		b.setAlarm(due)
		return
	}
	b.waitlist.Flush()
	b.gathered = 0
	b.peak = b.active
	b.startedAt = now
}

// due returns when the gathered submissions start, unless others arrive or end before.
func (b *groupBatcher) due() time.Time {
	latest := b.gatheredAt.Add(maxGroupDelay)
	running := b.active - b.gathered
	expectsMore := b.peak >= busySubmissions && b.gathered < b.peak*3/4
	switch {
	case running >= busySubmissions:
		return latest
	case !expectsMore:
		return time.Time{}
	case b.returnsBy.Before(latest):
		return b.returnsBy
	default:
		return latest
	}
}

func (b *groupBatcher) setAlarm(at time.Time) {
	switch {
	case b.timer == nil:
		b.timer = time.AfterFunc(time.Until(at), b.Flush)
	case !at.Equal(b.alarm):
		b.timer.Reset(time.Until(at))
	}
	b.alarm = at
}
