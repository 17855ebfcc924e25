package status

import (
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// HistoryShare is the part that one node has in the history of the last hour.
type HistoryShare struct {
	// Now is the wall clock of the node, from which it also takes the times of the counts.
	Now    time.Time       `json:"now"`
	Counts []RequestCounts `json:"counts"`
	// Since is when the node has opened its session.
	Since  time.Time   `json:"since,omitzero"`
	Events []api.Event `json:"events,omitempty"`
	// EventsSince is when the node's record of events begins.
	EventsSince time.Time `json:"events_since,omitzero"`
}

// skew returns by how much the clock of this node is ahead of the share's, in whole intervals.
func (s HistoryShare) skew() time.Duration { return time.Since(s.Now).Round(sampleEvery) }

// EventsOf returns the events of the cluster from the shares of its nodes, by the clock of this node.
// So each node gives the same events, also one that was down or paused.
func EventsOf(shares []HistoryShare) []api.Event {
	witnesses := make([]witness, len(shares))
	for i, share := range shares {
		skew := share.skew()
		if !share.Since.IsZero() {
			witnesses[i].since = share.Since.Add(skew)
		}
		for _, event := range share.Events {
			event.Time = event.Time.Add(skew)
			witnesses[i].events = append(witnesses[i].events, event)
		}
	}
	return mergeEvents(witnesses)
}

// eventsSince returns when the earliest record of the shares begins, by the clock of this node. A record reaches
// back at least to its first event.
func eventsSince(shares []HistoryShare) (earliest time.Time) {
	for _, share := range shares {
		begins := share.EventsSince
		if len(share.Events) > 0 && (begins.IsZero() || share.Events[0].Time.Before(begins)) {
			begins = share.Events[0].Time
		}
		if !begins.IsZero() && (earliest.IsZero() || begins.Add(share.skew()).Before(earliest)) {
			earliest = begins.Add(share.skew())
		}
	}
	return earliest
}

// Share returns the part of this node.
func (h *Recorder) Share() HistoryShare {
	h.mu.Lock()
	defer h.mu.Unlock()
	return HistoryShare{Now: time.Now(), Counts: slices.Clone(h.counts), Since: h.since, Events: slices.Clone(h.events), EventsSince: h.eventsSince}
}

// Learn records the part of another node. The recorder keeps it for an hour, so the past does
// not change when that node dies or restarts.
func (h *Recorder) Learn(node string, s HistoryShare) {
	skew := s.skew()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.learned == nil {
		h.learned = map[source]RequestCounts{}
	}
	for _, c := range s.Counts {
		from := source{node: node, end: c.Time.Add(skew).Unix()}
		h.learned[from] = c
	}
}

// source identifies the counts of another node in one interval, by the clock of this node.
type source struct {
	node string
	end  int64
}

// ClusterHour is like [Recorder.Hour], with the requests that it has learned of.
func (h *Recorder) ClusterHour() api.History {
	hour := h.Hour()
	h.mu.Lock()
	defer h.mu.Unlock()
	sums := map[int64]*RequestCounts{}
	add := func(end int64, c RequestCounts) {
		if sums[end] == nil {
			sums[end] = &RequestCounts{Time: time.Unix(end, 0).UTC()}
		}
		sums[end].add(c)
	}
	for _, c := range h.counts {
		add(c.Time.Unix(), c)
	}
	for from, c := range h.learned {
		add(from.end, c)
	}
	hour.Samples = []api.Sample{}
	for _, end := range slices.Sorted(maps.Keys(sums)) {
		if time.Since(sums[end].Time) >= settleTime {
			hour.Samples = append(hour.Samples, sums[end].sample())
		}
	}
	return hour
}

// SamplesByNode returns the samples of [Recorder.ClusterHour] for each node, the oldest first.
func (h *Recorder) SamplesByNode() map[string][]api.Sample {
	h.mu.Lock()
	defer h.mu.Unlock()
	byNode := map[string][]api.Sample{}
	add := func(node string, c RequestCounts) {
		if time.Since(c.Time) >= settleTime {
			byNode[node] = append(byNode[node], c.sample())
		}
	}
	for _, c := range h.counts {
		add(h.Node, c)
	}
	for from, c := range h.learned {
		c.Time = time.Unix(from.end, 0).UTC()
		add(from.node, c)
	}
	for _, samples := range byNode {
		slices.SortFunc(samples, func(a, b api.Sample) int { return a.Time.Compare(b.Time) })
	}
	return byNode
}
