package degraded

import (
	"cmp"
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
	now := m.now()
	if now < m.acksResume || m.sessions.beganWithin(node, took) {
		return
	}
	w := m.acksOf(node)
	w.own.add(now, took)
	w.fastest.add(now, fastest)
}

// SuspendAcks ignores acknowledgements for about a second, because this node itself delays them.
// Its own are late too, so it also ignores the complaints about that time.
func (m *Monitor) SuspendAcks() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.acksResume = m.now() + 2
}

// RecordLoneAck is like [Monitor.RecordAck] for the only follower of a partition, which can be compared only
// with the primary's own storage. That sees none of the stalls of a network, so only a steady delay counts.
func (m *Monitor) RecordLoneAck(node string, took, local time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.sessions.beganWithin(node, took) {
		return
	}
	w := m.acksOf(node)
	now := m.now()
	w.own.addToMean(now, took)
	w.fastest.addToMean(now, min(took, local))
}

// acksOf returns the windows of a node. The caller holds the lock.
func (m *Monitor) acksOf(node string) *ackWindows {
	if m.acks[node] == nil {
		m.acks[node] = new(ackWindows)
	}
	return m.acks[node]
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

// compareAcks returns the complaints of this node, sorted, and [Report.Acks].
func (m *Monitor) compareAcks(in Input) (complaints []Complaint, usual Latency) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	for _, node := range m.sessions.observe(in.Map) {
		delete(m.acks, node) // a failure has its own detector
	}
	var all []Latency
	for _, node := range slices.Sorted(maps.Keys(m.acks)) {
		w, peer := m.acks[node], in.Peers[node]
		if in.Map.Node(node) == nil || w.own.isEmpty(now) {
			delete(m.acks, node)
			continue
		}
		latency := w.own.latency(now).without(steady(peer.RoundTrip))
		all = append(all, latency)
		if fastest := w.fastest.latency(now); !peer.Exempt && latency.standsOut(fastest) {
			complaints = append(complaints, Complaint{Node: node, Latency: latency, Usual: fastest})
		}
	}
	if len(all) == 0 {
		return nil, Latency{}
	}
	return complaints, usualOf(all)
}

// usualAcks returns the worst [Report.Acks] of the healthy nodes besides one. A node that is no worse is
// not slow, even if it shares its partitions with a much faster one.
// Neither is one whose storage is like that of half of the others, which stays known while they are idle.
func usualAcks(node string, reports map[string]Report) (usual Latency) {
	for id, report := range reports {
		if id != node && !report.IsDegraded(id) {
			usual = usual.atLeast(report.Acks)
		}
	}
	storage, _ := typicalOfOthers(node, reports, func(r Report) time.Duration { return r.Storage })
	return usual.atLeast(steady(storage))
}

// RecordStore adds the duration of a write to the moving average of this node's storage. Concurrent
// updates may be lost.
func (m *Monitor) RecordStore(took time.Duration) {
	const smoothing = 8
	average := cmp.Or(time.Duration(m.storage.Load()), took)
	m.storage.Store(int64(max(1, average+(took-average)/smoothing)))
}

// justComplaint returns a complaint about a node for which that node is to blame. reports has those of
// all running nodes. explained has the parts of its latency for which other detectors are responsible.
func justComplaint(node string, reports map[string]Report, explained ...Latency) (Complaint, bool) {
	if writesMuchMore(node, reports) {
		return Complaint{}, false
	}
	usual := usualAcks(node, reports)
	for _, primary := range slices.Sorted(maps.Keys(reports)) {
		c, complains := reports[primary].complaintAbout(node)
		if !complains || !isCredible(primary, node, reports) {
			continue
		}
		rest := c.Latency
		for _, part := range explained {
			rest = rest.without(part)
		}
		if rest.standsOut(c.Usual) && rest.standsOut(usual) {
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

// mostAreSlow reports whether more than half of the nodes acknowledge slowly. That is then the normal
// speed of the cluster, and the few faster nodes must not be left with all the work.
func mostAreSlow(reports map[string]Report) bool {
	isSlow := map[string]bool{}
	for sender, report := range reports {
		for _, v := range report.Verdicts {
			if v.Reason == SlowAcks {
				isSlow[v.Node] = true
			}
		}
		for _, c := range report.Complaints {
			if isCredible(sender, c.Node, reports) {
				isSlow[c.Node] = true
			}
		}
	}
	return 2*len(isSlow) > len(reports)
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
	m.RecordStore(took)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.probes.add(m.now(), took)
}

// findSlowAcks is the detector of [SlowAcks]. The complaints end when the node gives up its roles.
// From then on, the finding lasts as long as its storage or its links still show a cause.
func (m *Monitor) findSlowAcks(reports map[string]Report, suspectLinks bool) Finding {
	m.mu.Lock()
	now := m.now()
	// An acknowledgement passes through the scheduler several times, and may wait for two fsyncs.
	busy := m.busy.latency(now).times(factor)
	disk := steady(2 * m.diskLatency)
	probes := m.probes.latency(now)
	isExcused := m.acksResume > 0 && now < m.acksResume+typicalSeconds
	m.mu.Unlock()

	if isExcused || mostAreSlow(reports) {
		return Finding{}
	}
	probesAreSlow := probes.standsOut(m.complaint.Usual) && probes.standsOut(usualAcks(m.self, reports))
	causeRemains := probesAreSlow || suspectLinks
	if c, ok := justComplaint(m.self, reports, busy, disk); ok {
		m.complaint = c
	} else if m.own.Reason != SlowAcks || !causeRemains {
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
