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
	// isQueued is set while it waits for a slot.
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

// grantCredits waits for a slot. It then pays for the entries that were sent, and grants more, until none is left.
func (m *Manager) grantCredits(ctx context.Context, partition uint32, b *backlog) {
	isUrgent := func() bool { return standingOf(m.node.Map(), partition).Urgent }
	slots := m.slotsForBacklog(partition)
	err := slots.Acquire(ctx, migration.Waiter{
		Overtakes: true, // the primary's log may not keep the backlog for the time of many snapshots
		Changed:   m.node.Changed,
		Standing:  func() migration.Applicant { return migration.Applicant{Urgent: isUrgent()} },
	})
	if err != nil {
		return
	}
	defer slots.Release()
	m.mu.Lock()
	b.isQueued = false
	paid := b.last.Sent
	m.mu.Unlock()
	for {
		m.mu.Lock()
		report := b.last
		m.mu.Unlock()
		// An urgent backlog is not throttled. Any other debt counts even if the backlog times out meanwhile.
		if report.Sent > paid && !isUrgent() {
			err = m.inPriority.Take(m.ctx, m.throttle.In, int(report.Sent-paid), false)
		}
		if err != nil || report.Left == 0 {
			return
		}
		paid = report.Sent
		report.Grant(paid + uint64(min(m.throttle.Rate()*creditTime.Seconds(), maxCreditBytes)))
		select {
		case <-b.reported:
		case <-ctx.Done():
			return
		}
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
