package degraded

import "time"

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
	m.busy.add(now, busy)
	m.starved.add(now, late-busy)
}

func (m *Monitor) starvation() Latency {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.starved.latency(m.now())
}

// findStarvation is the detector of [Starved]. reports has those of all running nodes.
func findStarvation(node string, reports map[string]Report) Finding {
	var others []Latency
	for id, report := range reports {
		if id != node {
			others = append(others, report.Starvation)
		}
	}
	if len(others) == 0 {
		return Finding{}
	}
	own, usual := reports[node].Starvation, usualOf(others)
	if !own.standsOut(usual) {
		return Finding{}
	}
	return Finding{Reason: Starved, Detail: "its process gets no CPU time, which delays it " + own.describe(usual)}
}
