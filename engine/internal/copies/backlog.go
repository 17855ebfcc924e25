package copies

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
)

const (
	// backlogTimeout ends a backlog whose primary has stopped reporting, so that its slot is free again.
	backlogTimeout = 3 * time.Second
	// A credit covers creditTime at the throttled rate, so that the next one arrives before it is used up.
	creditTime     = 125 * time.Millisecond
	maxCreditBytes = 8 << 20
	// smallBacklogTime is the longest time that a small backlog takes at the throttled rate.
	smallBacklogTime = 25 * time.Millisecond
)

// BacklogReport is what a primary says about the log entries that a learner on this node has to catch up with.
type BacklogReport struct {
	Epoch uint64
	// Sent is the size of all entries that the primary has sent in this epoch, and Left that of the others.
	Sent, Left uint64
	// Grant allows the primary to send more entries, until Sent reaches total. It does not block.
	Grant func(total uint64)
}

// backlog is one that this node receives. Like a snapshot, it needs a slot and is charged to the throttle.
// The lock of the manager guards its fields.
type backlog struct {
	last     BacklogReport
	reported chan struct{} // one slot
	// cancel ends the backlog, and timeout calls it.
	cancel  context.CancelFunc
	timeout *time.Timer
	began   time.Time
	meter   migration.Meter
	backlogStatus
}

// backlogStatus is what operators see of a backlog.
type backlogStatus struct {
	// isQueued is set while it waits for its turn.
	isQueued bool
	// bytes have arrived, and left is the size of the rest.
	bytes, left uint64
	rate        float64
}

// ReceiveBacklog handles the report of a primary. It does not block.
func (m *Manager) ReceiveBacklog(partition uint32, report BacklogReport) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.backlogs[partition]
	switch {
	case m.closed, b != nil && report.Epoch < b.last.Epoch:
		return
	case b != nil && (report.Epoch > b.last.Epoch || report.Sent < b.last.Sent):
		b.cancel() // the report is about another backlog
		delete(m.backlogs, partition)
		b = nil
	}
	if b == nil && report.Left == 0 {
		return
	}
	if b == nil {
		b = m.beginBacklog(partition, report)
	}
	m.recordReport(partition, b, report)
	b.timeout.Reset(backlogTimeout)
	select {
	case b.reported <- struct{}{}:
	default:
	}
	if report.Left == 0 {
		delete(m.backlogs, partition)
		if b.isQueued {
			b.cancel()
		}
	}
}

// beginBacklog starts the goroutine of a backlog. The caller holds the lock.
func (m *Manager) beginBacklog(partition uint32, report BacklogReport) *backlog {
	ctx, cancel := context.WithCancel(m.ctx)
	b := &backlog{last: report, reported: make(chan struct{}, 1), cancel: cancel, began: time.Now()}
	b.timeout = time.AfterFunc(backlogTimeout, cancel)
	b.isQueued = true
	m.backlogs[partition] = b
	m.wg.Go(func() {
		m.grantCredits(ctx, partition, b)
		cancel()
		m.mu.Lock()
		defer m.mu.Unlock()
		b.timeout.Stop()
		if m.backlogs[partition] == b {
			delete(m.backlogs, partition)
		}
	})
	return b
}

// recordReport updates the progress of a backlog and of the rebalance. The caller holds the lock.
func (m *Manager) recordReport(partition uint32, b *backlog, report BacklogReport) {
	added := report.Sent - b.last.Sent
	b.last = report
	b.bytes += added
	b.left = report.Left
	m.metrics.in.Add(float64(added))
	if b.bytes > 0 || b.left > 0 {
		m.tally.Add(int(partition), added, b.left)
	}
	if !b.isQueued {
		b.meter = b.meter.Observe(time.Since(b.began), b.bytes)
		b.rate = b.meter.Rate()
	}
}

// grantCredits grants credits until no entry is left. A small backlog is paid for in advance, and needs no
// slot: a node with many partitions would otherwise spend a round trip on each. A larger one takes a slot, and
// pays for the entries as they arrive.
func (m *Manager) grantCredits(ctx context.Context, partition uint32, b *backlog) {
	hasSlot := false
	paid := m.lastReport(b).Sent
	for ctx.Err() == nil {
		report := m.lastReport(b)
		if !hasSlot && report.Left > m.bytesIn(smallBacklogTime) {
			m.setQueued(b, true)
			slots := m.slotsForBacklog(partition)
			if slots.Acquire(ctx, m.backlogWaiter(partition)) != nil {
				return
			}
			defer slots.Release()
			hasSlot = true
			continue
		}
		due, credit := report.Sent+report.Left, report.Sent+m.bytesIn(smallBacklogTime)
		if hasSlot {
			due, credit = report.Sent, report.Sent+m.bytesIn(creditTime)
		}
		if due > paid && !standingOf(m.node.Map(), partition).Urgent { // an urgent backlog is not throttled
			_ = m.inPriority.Take(m.ctx, m.throttle.In, int(due-paid), false) // it fails only if the node stops
		}
		paid = max(paid, due)
		if report.Left == 0 {
			return
		}
		m.setQueued(b, false)
		report.Grant(credit)
		select {
		case <-b.reported:
		case <-ctx.Done():
		}
	}
}

func (m *Manager) lastReport(b *backlog) BacklogReport {
	m.mu.Lock()
	defer m.mu.Unlock()
	return b.last
}

func (m *Manager) setQueued(b *backlog, isQueued bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b.isQueued = isQueued
}

// bytesIn returns how many bytes the throttle allows in a time, but at most one credit.
func (m *Manager) bytesIn(d time.Duration) uint64 {
	return uint64(min(m.throttle.Rate()*d.Seconds(), maxCreditBytes))
}

func (m *Manager) backlogWaiter(partition uint32) migration.Waiter {
	return migration.Waiter{
		Overtakes: true, // the primary's log may not keep the backlog for the time of many snapshots
		Changed:   m.node.Changed,
		Standing: func() migration.Applicant {
			return migration.Applicant{Urgent: standingOf(m.node.Map(), partition).Urgent}
		},
	}
}

// slotsForBacklog returns separate slots for an under-replicated partition. Otherwise a replica that has only
// missed a few writes would stay out of sync until a snapshot ends, which can take hours.
func (m *Manager) slotsForBacklog(partition uint32) *migration.Slots {
	cluster := m.node.Map()
	if Complete(cluster, &cluster.Partitions[partition]) < cluster.Config.ReplicationFactor {
		return m.returnSlots
	}
	return m.slots
}

func (m *Manager) backlogStatus(partition uint32) backlogStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	if b := m.backlogs[partition]; b != nil {
		return b.backlogStatus
	}
	return backlogStatus{}
}
