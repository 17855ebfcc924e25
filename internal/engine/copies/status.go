package copies

import (
	"cmp"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/migration"
)

// Giving is a snapshot that this node holds for another one.
type Giving struct {
	Partition uint32
	To        string
	// Bytes have been sent.
	Bytes uint64
	Age   time.Duration
}

// Status returns the copies that this node receives, and those that it sends.
func (m *Manager) Status() (received []migration.Report, sent []Giving) {
	open := m.all()
	slices.SortFunc(open, func(a, b *copying) int { return cmp.Compare(a.partition, b.partition) })
	for _, c := range open {
		received = append(received, c.status())
	}
	sent = m.leases.giving()
	slices.SortFunc(sent, func(a, b Giving) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.To, b.To))
	})
	return received, sent
}

// Limits returns the limits for copies that this node applies now.
func (m *Manager) Limits() migration.Settings { return m.throttle.Current() }

// status returns the status of the copy for operators.
func (c *copying) status() migration.Report {
	behind := c.behind()
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.facts
	f.Paused = c.standing().Paused
	f.Silent = c.silent()
	if !f.Needed && c.manager.node.DiskSlow() {
		f.Unwritten = "the disk of this node is slow, so the copy stays out of the in-sync set"
	}
	if !f.Needed && c.manager.node.RefusesEntries() {
		f.Unwritten = "this node has too little free disk space to write its log"
	}
	phase, waiting := f.Phase()
	c.meter = c.meter.Observe(time.Since(c.began), c.progress.Bytes)
	s := migration.Report{
		Partition: c.manager.node.Map().Partitions[c.partition].ID, Node: c.member.Node, Source: f.Source,
		Phase: string(phase), Waiting: waiting,
		Bytes: c.progress.Bytes, Total: c.progress.Total(), Resumed: c.resumed, Behind: behind,
		Reason: c.reason, Seconds: time.Since(c.began).Seconds(), Failures: c.failures,
	}
	if s.Source == "" {
		s.Source = f.Primary
	}
	if phase == migration.Copying {
		s.Rate = c.meter.Rate()
		if eta, ok := c.progress.ETA(s.Rate); ok {
			s.ETA = eta.Seconds()
		}
	}
	return s
}

// behind returns how many entries the primary has committed that this copy
// lacks.
func (c *copying) behind() uint64 {
	if r := c.manager.node.Replica(c.partition); r != nil {
		return r.Behind()
	}
	return 0
}
