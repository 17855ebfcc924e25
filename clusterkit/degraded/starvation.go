package degraded

import (
	"fmt"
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
	if late-busy > m.hang.length || now-m.hang.ended > typicalSeconds {
		m.hang = hang{ended: now, length: late - busy}
	}
}

// hang is a single long delay of this process.
type hang struct {
	ended  second
	length time.Duration
}

// findHang is the detector of a hang that has just cost this node its session. Such a node is likely to hang
// again, so it needs a probation at once, unlike one that has crashed or was cut off.
func (m *Monitor) findHang(current *topology.Map, reports map[string]Report) Finding {
	self := current.Node(m.self)
	if self == nil || self.LostSessions == m.lostSessions {
		return Finding{}
	}
	m.lostSessions = self.LostSessions
	m.mu.Lock()
	defer m.mu.Unlock()
	m.starved = window{} // later stalls must not add to this one
	if m.hang.length < current.Config.LeaseDuration/2 || m.now()-m.hang.ended > typicalSeconds {
		return Finding{}
	}
	if m.mostOthersStall(min(m.hang.length/factor, time.Second), reports) {
		return Finding{}
	}
	return Finding{Reason: Starved, Detail: fmt.Sprintf("its process did not run for %v", m.hang.length.Round(time.Millisecond))}
}

// mostOthersStall reports whether more than half of the other nodes have recently stalled for some
// time in total, as they do if all share an overloaded host.
func (m *Monitor) mostOthersStall(atLeast time.Duration, reports map[string]Report) bool {
	var count int
	for id, report := range reports {
		if id != m.self && report.Lateness.Stalled >= atLeast {
			count++
		}
	}
	return 2*count > len(reports)-1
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
