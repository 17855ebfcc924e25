package copies

import (
	"cmp"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
)

// Copy is the status of a copy that this node receives.
type Copy struct {
	Partition uint32
	// Node receives the copy. Source sends it, and is "" while it is unknown.
	Node, Source string
	Phase        migration.Phase
	// Waiting is the reason why the copy makes no progress now, or "" if it does.
	Waiting string
	// Stuck is the cause if the copy is stuck, and otherwise "". See [migration.Watchdog].
	Stuck string
	// Bytes have been received, Resumed of them in an earlier attempt. Total is
	// the approximate size of the snapshot or backlog, or 0 while it is unknown.
	Bytes, Total, Resumed uint64
	// Rate is in bytes per second. ETA is 0 if it is unknown.
	Rate float64
	ETA  time.Duration
	// Behind is the number of log entries that are still missing, as far as known.
	Behind uint64
	// Reason is the reason for the copy, and Age the time since it started.
	Reason   string
	Age      time.Duration
	Failures int
}

// Report returns the status as operators read it. partitionID is the name of the partition.
func (c Copy) Report(partitionID string) migration.Report {
	waiting := c.Waiting
	if c.Stuck != "" {
		waiting = "it is stuck: " + c.Stuck
	}
	return migration.Report{
		Partition: partitionID,
		Node:      c.Node,
		Source:    c.Source,
		Phase:     string(c.Phase),
		Waiting:   waiting,
		Bytes:     c.Bytes,
		Total:     c.Total,
		Resumed:   c.Resumed,
		Rate:      c.Rate,
		ETA:       c.ETA.Seconds(),
		Behind:    c.Behind,
		Reason:    c.Reason,
		Seconds:   c.Age.Seconds(),
		Failures:  c.Failures,
	}
}

// Giving is a snapshot that this node holds for another one.
type Giving struct {
	Partition uint32
	To        string
	// Bytes have been sent.
	Bytes uint64
	Age   time.Duration
}

// Status returns the copies that this node receives, and those that it sends.
func (m *Manager) Status() (received []Copy, sent []Giving) {
	for _, c := range m.all() {
		received = append(received, c.status())
	}
	slices.SortFunc(received, func(a, b Copy) int { return cmp.Compare(a.Partition, b.Partition) })
	sent = m.leases.giving()
	slices.SortFunc(sent, func(a, b Giving) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.To, b.To))
	})
	return received, sent
}

// Limits returns the limits for copies that this node applies now.
func (m *Manager) Limits() migration.Settings { return m.throttle.Current() }

// Intake returns what this node has received in the current rebalance.
func (m *Manager) Intake() migration.Intake {
	for _, c := range m.all() {
		// Without a record, a replica that only waits to rejoin the in-sync set would count like an empty one.
		if committed, behind := c.logPosition(); committed > 0 && behind == 0 && !c.isTransferring() {
			m.tally.Add(int(c.partition), 0, 0)
		}
	}
	return m.tally.Intake(m.Limits())
}

// status returns the status of the copy for operators.
func (c *copying) status() Copy {
	committed, behind := c.logPosition()
	share := c.manager.throttleShare()
	backlog := c.manager.backlogStatus(c.partition)
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.facts
	f.Paused = c.standing().Paused
	f.Silent = c.silent()
	if backlog.isQueued && !f.Needed {
		f.Queued = true
		f.Limit = c.manager.throttle.Copies()
	}
	f.NoLease = !c.manager.node.HoldsLease()
	if !f.Needed && c.manager.node.DiskSlow() {
		f.Unwritten = "this node has a slow disk, so the replica stays out of the in-sync set"
	}
	if !f.Needed && c.manager.node.RefusesEntries() {
		f.Unwritten = "this node has too little free disk space to write its log"
	}
	phase, waiting := f.Phase()
	c.meter = c.meter.Observe(time.Since(c.began), c.progress.Bytes)
	age := time.Since(c.began)
	c.watchdog.Observe(age, c.progress.Bytes, committed)
	c.watchdog.Excuse(age, f)
	s := Copy{
		Partition: c.partition, Node: c.member.Node, Source: f.Source,
		Phase: phase, Waiting: waiting, Stuck: c.watchdog.Stuck(age, f, share),
		Bytes: c.progress.Bytes, Total: c.progress.Total(), Resumed: c.resumed, Behind: behind,
		Reason: c.reason, Age: age, Failures: c.failures,
	}
	if s.Source == "" {
		s.Source = f.Primary
	}
	if phase == migration.Copying {
		s.Rate = c.meter.Rate()
		if eta, ok := c.progress.ETA(s.Rate); ok {
			s.ETA = eta
		}
	}
	if phase == migration.CatchingUp && backlog.bytes > 0 {
		s.Bytes, s.Total = backlog.bytes, backlog.bytes+backlog.left
		s.Rate = backlog.rate
		s.ETA, _ = migration.TimeFor(backlog.left, s.Rate)
	}
	return s
}

// isTransferring reports whether the copy receives a snapshot or a backlog, or waits for one.
func (c *copying) isTransferring() bool {
	hasBacklog := c.manager.backlogStatus(c.partition).left > 0
	c.mu.Lock()
	defer c.mu.Unlock()
	return hasBacklog || c.facts.Needed
}

// logPosition returns the last committed entry of this copy, and how many entries the primary has
// committed that it lacks.
func (c *copying) logPosition() (committed, behind uint64) {
	if r := c.manager.node.Replica(c.partition); r != nil {
		return r.Committed(), r.Behind()
	}
	return 0, 0
}

// throttleShare returns the bytes per second that the throttle leaves to each copy, or 0 without a limit.
func (m *Manager) throttleShare() float64 {
	rate := m.Limits().BytesPerSecond
	m.mu.Lock()
	defer m.mu.Unlock()
	return float64(rate) / float64(max(1, len(m.open)))
}
