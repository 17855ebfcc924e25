package status

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// witness is what one node has seen of the changes in the cluster.
type witness struct {
	// since is when the node has opened its present session. From then on, it has seen each change
	// in time. It has missed earlier ones if it was down, or has seen them late if it was paused.
	since  time.Time
	events []api.Event
}

// mergeEvents returns the events of the cluster. They come from the node that has had its session
// for the longest time. For the time before, they come from the node whose events reach back furthest.
func mergeEvents(witnesses []witness) []api.Event {
	var steadiest, oldest witness
	for _, w := range witnesses {
		if !w.since.IsZero() && (steadiest.since.IsZero() || w.since.Before(steadiest.since)) {
			steadiest = w
		}
		if len(w.events) > 0 && (len(oldest.events) == 0 || w.events[0].Time.Before(oldest.events[0].Time)) {
			oldest = w
		}
	}
	merged := []api.Event{}
	for _, event := range oldest.events {
		if steadiest.since.IsZero() || event.Time.Before(steadiest.since) {
			merged = append(merged, event)
		}
	}
	for _, event := range steadiest.events {
		if !event.Time.Before(steadiest.since) {
			merged = append(merged, event)
		}
	}
	return merged
}

// eventsBetween describes how the cluster has changed from one map to a later one.
func eventsBetween(before, after *clusterkit.Map) (events []string) {
	for i := range after.Nodes {
		n := &after.Nodes[i]
		old := before.Node(n.ID)
		switch {
		case old == nil:
			events = append(events, n.ID+" has joined")
		case old.Alive && !n.Alive:
			events = append(events, n.ID+" is down")
		case !old.Alive && n.Alive:
			events = append(events, n.ID+" is back")
			if old.Process == n.Process && n.Process != "" {
				events = append(events, n.ID+" was paused or cut off, and has not restarted")
			}
		}
		if old != nil && old.Draining != n.Draining {
			events = append(events, n.ID+map[bool]string{true: " is being drained", false: " is no longer draining"}[n.Draining])
		}
	}
	for i := range before.Nodes {
		if after.Node(before.Nodes[i].ID) == nil {
			events = append(events, before.Nodes[i].ID+" was removed")
		}
	}
	type way struct{ from, to string }
	moved := map[way]int{}
	for i := range after.Partitions {
		if i < len(before.Partitions) && before.Partitions[i].Primary != after.Partitions[i].Primary {
			moved[way{before.Partitions[i].Primary, after.Partitions[i].Primary}]++
		}
	}
	ways := slices.SortedFunc(maps.Keys(moved), func(a, b way) int { return slices.Compare([]string{a.from, a.to}, []string{b.from, b.to}) })
	for _, w := range ways {
		count := strconv.Itoa(moved[w]) + " partitions"
		if moved[w] == 1 {
			count = "1 partition"
		}
		switch {
		case w.to == "":
			events = append(events, w.from+" is no longer the primary of "+count)
		case w.from != "":
			events = append(events, fmt.Sprintf("%s took over %s from %s", w.to, count, w.from))
		}
	}
	return events
}

// degradedEvents describes how the set of degraded nodes has changed.
func degradedEvents(before, after degraded.Set) (events []string) {
	for _, node := range after.Nodes() {
		if verdict := after[node]; verdict.Reason != before[node].Reason {
			events = append(events, fmt.Sprintf("%s is degraded (%s): %s", node, verdict.Reason, verdict.Detail))
		}
	}
	for _, node := range before.Nodes() {
		if !after.Has(node) {
			events = append(events, node+" is no longer degraded")
		}
	}
	return events
}
