package degraded

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// This file detects slow reads. Only a primary reads for clients, so there is no replica with the same
// request. A node compares its reads with the latest ones of the other nodes.

// reads has the reads of this node. It has its own lock, because each read of a client takes it.
type reads struct {
	mu   sync.Mutex
	took window
	// average is the moving average of the durations, and concurrency that of the overlapping reads.
	average     time.Duration
	concurrency float64
}

// RecordRead records how long the storage of this node has taken to read a small item, and how many
// reads it was serving, including this one.
func (m *Monitor) RecordRead(took time.Duration, concurrent int) {
	const smoothing = 8
	r := &m.reads
	r.mu.Lock()
	defer r.mu.Unlock()
	r.took.addToMean(m.now(), took)
	average := cmp.Or(r.average, took)
	r.average = max(1, average+(took-average)/smoothing)
	r.concurrency += (float64(concurrent) - r.concurrency) / smoothing
}

// summarize returns the recent latency, and the two moving averages.
func (r *reads) summarize(now second) (recent Latency, average time.Duration, concurrency float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.took.latency(now), r.average, r.concurrency
}

// findSlowReads is the detector of [SlowReads]. The work of the node explains a part of the latency. For
// example, 64 clients of a hot key wait for each other, and a read may wait for the lock of a write.
func (m *Monitor) findSlowReads(reports map[string]Report) Finding {
	usual, isKnown := typicalOfOthers(m.self, reports, func(r Report) time.Duration { return r.Read })
	if !isKnown {
		return Finding{}
	}
	recent, _, concurrency := m.reads.summarize(m.now())
	queued := time.Duration(concurrency * float64(usual))
	explained := steady(2 * (queued + reports[m.self].Storage))
	if !recent.without(explained).isSteadilyLate(steady(usual)) {
		return Finding{}
	}
	return Finding{Reason: SlowReads, Detail: "its storage delays reads " + recent.describe(steady(usual))}
}

// typicalOfOthers returns the middle one, or the higher of two, of a duration that the nodes besides one
// report. It ignores zero, which means unknown.
func typicalOfOthers(node string, reports map[string]Report, of func(Report) time.Duration) (typical time.Duration, isKnown bool) {
	var known []time.Duration
	for id, report := range reports {
		if id != node && of(report) > 0 {
			known = append(known, of(report))
		}
	}
	if len(known) == 0 {
		return 0, false
	}
	slices.Sort(known)
	return known[len(known)/2], true
}
