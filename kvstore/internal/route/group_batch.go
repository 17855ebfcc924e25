package route

import (
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

const (
	// busyPipelines is the number of running pipelines from which new ones wait to share a group.
	busyPipelines = 8
	// maxGroupDelay limits that wait, because the running ones may be stuck on an unavailable partition.
	maxGroupDelay = 10 * time.Millisecond
)

// groupBatcher decides when the pipelines of [txn.Waitlist.Gather] start. On a quiet node, that is at the
// end of their round. On a busy one, they wait until a running group ends, as writes wait for a group
// commit. Otherwise the clients would drift apart into ever smaller groups.
type groupBatcher struct {
	waitlist *txn.Waitlist
	// timerSet is set while a timer is about to start the pipelines.
	timerSet atomic.Bool
}

// Flush implements [task.Flusher].
func (b *groupBatcher) Flush() {
	if b.waitlist.RunningPipelines() < busyPipelines {
		b.waitlist.Flush()
		return
	}
	if b.timerSet.CompareAndSwap(false, true) {
		time.AfterFunc(maxGroupDelay, b.endDelay)
	}
}

func (b *groupBatcher) endDelay() {
	b.timerSet.Store(false)
	b.waitlist.Flush()
}
