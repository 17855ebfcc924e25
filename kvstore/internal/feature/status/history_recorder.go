package status

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file records the requests and the cluster changes of the last hour, for the
// console.

const (
	// sampleEvery is the interval of the samples, and historyAge how long they are kept.
	sampleEvery = 10 * time.Second
	historyAge  = time.Hour
	// settleTime is how long after its end an interval is shown for the cluster. By then, all
	// nodes have counted it.
	settleTime = 2 * time.Second
	// maxEvents limits the events that are kept.
	maxEvents = 1000
)

// Recorder records what a node sees.
type Recorder struct {
	// Node is the ID of the node.
	Node string
	// HoldsLease reports whether the node holds its lease. Before it first does, a starting node
	// passes through the maps of the past, whose changes are no new events. Nil means always.
	HoldsLease func() bool
	// Degraded, if set, returns the degraded nodes, which the map does not have.
	Degraded func() degraded.Set

	counters counters

	mu      sync.Mutex
	counts  []RequestCounts
	learned map[source]RequestCounts
	events  []api.Event
	// eventsSince is when the record of events begins, or zero before it has.
	eventsSince time.Time
	// incarnation is that of this node in the latest map, and since is when it has changed.
	incarnation uint64
	since       time.Time
}

// Hour returns the last hour, with the requests to this node.
func (h *Recorder) Hour() api.History {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dropOld(time.Now())
	hour := api.History{Node: h.Node, Samples: []api.Sample{}, Events: append([]api.Event{}, h.events...), EventsSince: h.eventsSince}
	for _, c := range h.counts {
		hour.Samples = append(hour.Samples, c.sample())
	}
	return hour
}

// Run records until the context ends or the channel of maps is closed.
func (h *Recorder) Run(ctx context.Context, changes <-chan *clusterkit.Map) {
	// The intervals of all nodes end at the same times, so that they can be added.
	endAfter := func(t time.Time) time.Time { return t.Truncate(sampleEvery).Add(sampleEvery) }
	timer := time.NewTimer(time.Until(endAfter(time.Now())))
	defer timer.Stop()
	var before RequestCounts
	var known *clusterkit.Map
	var knownDegraded degraded.Set
	caughtUp := h.HoldsLease == nil
	for {
		select {
		case <-ctx.Done():
			return
		case m, open := <-changes:
			if !open {
				return
			}
			caughtUp = caughtUp || h.HoldsLease()
			knownDegraded = h.noteDegraded(knownDegraded) // first, because it explains the new primaries
			if known != nil && caughtUp {
				h.note(time.Now(), eventsBetween(known, m))
			}
			h.noteSession(m)
			known = m
		case <-timer.C:
			caughtUp = caughtUp || h.HoldsLease()
			knownDegraded = h.noteDegraded(knownDegraded)
			counts := h.counters.since(&before)
			counts.Time = time.Now().Round(sampleEvery).UTC()
			h.add(counts)
			timer.Reset(time.Until(endAfter(counts.Time)))
		}
		if caughtUp {
			h.beginEvents()
		}
	}
}

// beginEvents notes that the record of events has begun, unless it already has.
func (h *Recorder) beginEvents() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.eventsSince.IsZero() {
		h.eventsSince = time.Now()
	}
}

func (h *Recorder) add(c RequestCounts) {
	h.mu.Lock()
	defer h.mu.Unlock()
	// Later counts exist only if the wall clock was set back.
	h.counts = append(slices.DeleteFunc(h.counts, func(old RequestCounts) bool { return !old.Time.Before(c.Time) }), c)
	h.dropOld(time.Now())
}

func (h *Recorder) note(now time.Time, texts []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, text := range texts {
		h.events = append(h.events, api.Event{Time: now, Text: text})
	}
	h.dropOld(now)
}

// noteSession records the time if the map shows that this node has opened a new session.
func (h *Recorder) noteSession(m *clusterkit.Map) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if self := m.Node(h.Node); self != nil && self.Incarnation != h.incarnation {
		h.incarnation = self.Incarnation
		h.since = time.Now()
	}
}

func (h *Recorder) dropOld(now time.Time) {
	h.counts = slices.DeleteFunc(h.counts, func(c RequestCounts) bool { return now.Sub(c.Time) >= historyAge })
	maps.DeleteFunc(h.learned, func(from source, _ RequestCounts) bool { return now.Sub(time.Unix(from.end, 0)) >= historyAge })
	old := 0
	for old < len(h.events) && (now.Sub(h.events[old].Time) > historyAge || len(h.events)-old > maxEvents) {
		old++
	}
	begins := now.Add(-historyAge)
	if old > 0 && h.events[old-1].Time.After(begins) {
		begins = h.events[old-1].Time
	}
	if !h.eventsSince.IsZero() && h.eventsSince.Before(begins) {
		h.eventsSince = begins
	}
	h.events = slices.Delete(h.events, 0, old)
}

// noteDegraded records how the degraded nodes differ from an earlier set, and returns the current one.
func (h *Recorder) noteDegraded(before degraded.Set) degraded.Set {
	if h.Degraded == nil {
		return nil
	}
	current := h.Degraded()
	h.note(time.Now(), degradedEvents(before, current))
	return current
}
