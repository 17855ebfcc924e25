package degraded

import (
	"maps"
	"slices"
	"time"
)

// This file detects slow acknowledgements. A primary compares the replicas that receive the same
// write, and complains about one that is much slower. That node then judges the complaints itself,
// because only it knows whether its own load explains them.

// lightLoad is a rate of writes, in bytes per second, that explains no delay.
const lightLoad = 1 << 20

// Complaint says that a node acknowledges writes much later than other replicas of the same writes.
type Complaint struct {
	Node string `json:"node"`
	// Latency is that of the node, without the round trip. Usual is that of the other replicas.
	Latency Latency `json:"latency"`
	Usual   Latency `json:"usual"`
}

// ackWindows has the acknowledgements of one node, and those of the fastest other replicas.
type ackWindows struct{ own, fastest window }

// RecordAck records how long a replica on a node has taken to acknowledge a write, and how long
// the fastest replica has. The node may be this one.
func (m *Monitor) RecordAck(node string, took, fastest time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w := m.acks[node]
	if w == nil {
		w = new(ackWindows)
		m.acks[node] = w
	}
	now := m.now()
	w.own.add(now, took)
	w.fastest.add(now, fastest)
}

// RecordWrite adds to the bytes that this node has stored as a replica.
func (m *Monitor) RecordWrite(bytes int) { m.written.Add(int64(bytes)) }

// measureLoad returns the recent bytes per second of RecordWrite, or 0 for a light load. It is
// called once in each [Interval].
func (m *Monitor) measureLoad() int64 {
	const smoothing = 8
	rate := m.written.Swap(0) * int64(time.Second/Interval)
	m.load += (rate - m.load) / smoothing
	if m.load < lightLoad/2 {
		return 0
	}
	return m.load
}

// complaints returns those of this node, sorted.
func (m *Monitor) complaints(in Input) (complaints []Complaint) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	for _, node := range slices.Sorted(maps.Keys(m.acks)) {
		if in.Map.Node(node) == nil {
			delete(m.acks, node)
			continue
		}
		peer := in.Peers[node]
		latency := m.acks[node].own.latency(now).without(steady(peer.RoundTrip))
		usual := m.acks[node].fastest.latency(now)
		if !peer.Exempt && latency.standsOut(usual) {
			complaints = append(complaints, Complaint{Node: node, Latency: latency, Usual: usual})
		}
	}
	return complaints
}

// justComplaint returns a complaint about a node for which that node is to blame. reports has those of
// all running nodes. explained is the part of its latency for which other detectors are responsible.
func justComplaint(node string, reports map[string]Report, explained Latency) (Complaint, bool) {
	if writesMuchMore(node, reports) {
		return Complaint{}, false
	}
	for _, primary := range slices.Sorted(maps.Keys(reports)) {
		c, complains := reports[primary].complaintAbout(node)
		if complains && c.Latency.without(explained).standsOut(c.Usual) && isCredible(primary, node, reports) {
			return c, true
		}
	}
	return Complaint{}, false
}

// isCredible reports whether the complaint of a primary about a node counts. A degraded primary may
// itself be the cause. Of two nodes that complain about each other, only one must step aside.
func isCredible(primary, node string, reports map[string]Report) bool {
	if primary == node {
		return true
	}
	if reports[primary].IsDegraded(primary) {
		return false
	}
	if _, isMutual := reports[node].complaintAbout(primary); !isMutual {
		return true
	}
	aboutNode, aboutPrimary := countComplaints(node, reports), countComplaints(primary, reports)
	return aboutNode > aboutPrimary || aboutNode == aboutPrimary && node > primary
}

func countComplaints(node string, reports map[string]Report) (count int) {
	for _, report := range reports {
		if _, complains := report.complaintAbout(node); complains {
			count++
		}
	}
	return count
}

// writesMuchMore reports whether a node stores twice as much as half of the others, as with a hot key.
// Any node that took its place would be as slow.
func writesMuchMore(node string, reports map[string]Report) bool {
	var others []int64
	for id, report := range reports {
		if id != node {
			others = append(others, report.Load)
		}
	}
	own := reports[node].Load
	return own > lightLoad && len(others) > 0 && own >= 2*median(others)
}

// RecordProbe records how long the storage of this node has taken for a write that no client waits for.
// A node that receives no other writes stays degraded as long as its probes are slow.
func (m *Monitor) RecordProbe(took time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.probes.add(m.now(), took)
}

// findSlowAcks is the detector of [SlowAcks].
func (m *Monitor) findSlowAcks(reports map[string]Report) Finding {
	m.mu.Lock()
	now := m.now()
	// An acknowledgement passes through the scheduler several times, and may wait for two fsyncs.
	busy := m.busy.latency(now).times(factor)
	disk := steady(2 * m.diskLatency)
	probes := m.probes.latency(now)
	m.mu.Unlock()

	explained := Latency{Typical: busy.Typical + disk.Typical, Stalled: busy.Stalled + disk.Stalled}
	if c, ok := justComplaint(m.self, reports, explained); ok {
		m.complaint = c
	} else if m.own.Reason != SlowAcks || !probes.standsOut(m.complaint.Usual) {
		return Finding{}
	}
	return Finding{Reason: SlowAcks, Detail: "it delays writes " + m.complaint.Latency.describe(m.complaint.Usual)}
}

// SetDiskLatency records how long a write to the disk of this node takes at present. An application
// that calls it judges its disk itself, so that time does not count as a slow acknowledgement.
func (m *Monitor) SetDiskLatency(latency time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.diskLatency = latency
}
