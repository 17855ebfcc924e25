package engine

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

const (
	// ackTimeout ends the wait of an [ackTimer] for replicas that do not respond.
	ackTimeout = 2 * time.Second
	// An entry of largeEntry bytes can fill the primary's link to one follower after the other, which
	// delays the acknowledgements of all partitions.
	largeEntry = 4 << 20
)

// ackTimer measures how long the followers of a partition take to acknowledge an entry, so that
// package degraded can compare them, and for the metrics. It times one entry at a time. The replica's lock guards it.
type ackTimer struct {
	lsn   uint64
	began time.Time
	// waiting are the followers that have not acknowledged the entry. The timer is idle without any.
	waiting []partition.Member
	// compares is set if the entry has several followers. Only then does package degraded get the times.
	compares bool
	// fastest is the time of the first acknowledgement, or 0.
	fastest time.Duration
	// largeLSN is that of the last large entry, or 0.
	largeLSN uint64
}

// timeAcks starts the timer for an entry that was just appended, unless it is running. The caller holds the lock.
func (r *Replica) timeAcks(lsn uint64, size int) {
	t := &r.acks
	if size >= largeEntry {
		t.largeLSN = lsn
	}
	if len(t.waiting) > 0 {
		return
	}
	view, set := r.sm.View(), r.node.degraded.Set()
	for _, member := range view.Members {
		// A replica that has left for being slow still follows the log, which shows when it has recovered.
		follows := slices.Contains(view.InSync, member) || set[member.Node].Reason == degraded.SlowAcks
		if follows && member.Node != r.node.self.Node {
			t.waiting = append(t.waiting, member)
		}
	}
	if len(t.waiting) == 0 {
		return
	}
	t.compares = len(t.waiting) > 1
	t.lsn = lsn
	t.began = time.Now()
	t.fastest = 0
}

// observe records a message if it is an awaited acknowledgement.
func (t *ackTimer) observe(m *partition.Message, n *Node) {
	if m.Kind != partition.AppendReply || m.Status != partition.OK || m.Durable < t.lsn {
		return
	}
	i := slices.Index(t.waiting, m.From)
	if i < 0 {
		return
	}
	t.waiting = slices.Delete(t.waiting, i, i+1)
	took := max(1, time.Since(t.began))
	if t.fastest == 0 {
		t.fastest = took
	}
	t.record(n, m.From.Node, took)
}

// record reports the time of one follower.
func (t *ackTimer) record(n *Node, follower string, took time.Duration) {
	n.metrics.peerLatency.observe(follower, took)
	if t.compares && t.fastest > 0 {
		n.degraded.RecordAck(follower, took, t.fastest)
	}
}

// tick suspends all timing on this node while a large entry is in flight. It also stops a timer that has run
// for ackTimeout. The missing followers count as that slow, if another one has responded.
func (t *ackTimer) tick(committed uint64, n *Node) {
	if committed < t.largeLSN {
		n.degraded.SuspendAcks()
	}
	if len(t.waiting) == 0 || time.Since(t.began) < ackTimeout {
		return
	}
	for _, member := range t.waiting {
		t.record(n, member.Node, ackTimeout)
	}
	t.waiting = t.waiting[:0]
}

// stop resets the timer when the replica is no longer the primary.
func (t *ackTimer) stop() { *t = ackTimer{} }
