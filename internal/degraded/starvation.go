package degraded

import (
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// RecordTick records how late a periodic timer of this process has fired. The process must call it
// several times a second, from one goroutine.
//
// If the process has used CPU time meanwhile, it was busy with its own work. The rest of the delay is
// starvation: the process was ready, and its machine did not run it.
func (m *Monitor) RecordTick(late time.Duration) {
	used := m.cpuTime()
	busy := min(late, used-m.cpuUsed)
	m.cpuUsed = used

	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	m.late.add(now, late)
	m.busy.add(now, busy)
	m.starved.add(now, late-busy)
}

// forgetFailures clears the starvation of this node when it opens a new session. A hang that has cost it
// the last one is a failure, which has its own detector.
func (m *Monitor) forgetFailures(self *topology.Node) {
	if self == nil || self.Incarnation == m.incarnation {
		return
	}
	m.incarnation = self.Incarnation
	m.mu.Lock()
	defer m.mu.Unlock()
	m.starved = window{}
}

// lateness returns [Report.Lateness].
func (m *Monitor) lateness() Latency {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.late.latency(m.now())
}

// findStarvation is the detector of [Starved]. reports has those of all running nodes. This node must stand out
// from more than half of the others, whatever the cause of their delays.
func (m *Monitor) findStarvation(reports map[string]Report) Finding {
	m.mu.Lock()
	own := m.starved.latency(m.now())
	m.mu.Unlock()
	var outdone int
	var usual Latency
	for id, report := range reports {
		if id != m.self && own.standsOut(report.Lateness) {
			outdone++
			usual = usual.atLeast(report.Lateness)
		}
	}
	if 2*outdone <= len(reports)-1 {
		return Finding{}
	}
	return Finding{Reason: Starved, Detail: "its process gets no CPU time, which delays it " + own.describe(usual)}
}
