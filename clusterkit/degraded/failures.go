package degraded

import (
	"fmt"
	"maps"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// repeatsWithin is the uptime after which a failure no longer counts as a repetition of the last one.
const repeatsWithin = time.Minute

// failures is the detector of [RepeatedFailures], by node ID. A node that crashes or hangs cannot
// keep its own probation, so each node keeps those of the others. They agree, because all
// follow the same map.
type failures map[string]*failureHistory

// failureHistory is what one node has seen of another.
type failureHistory struct {
	// last is the node as the previous map has shown it.
	last topology.Node
	// count is the number of failures in the current series.
	count int
	// uptime is how long the node has been up with its roles since its last failure.
	uptime    time.Duration
	probation Probation
}

// observe advances the histories by one [Interval], and returns the verdicts, sorted by node.
func (f failures) observe(self string, in Input) (verdicts []Verdict) {
	maps.DeleteFunc(f, func(id string, _ *failureHistory) bool { return in.Map.Node(id) == nil })
	for _, n := range in.Map.Nodes {
		if n.ID == self {
			continue
		}
		h := f[n.ID]
		if h == nil {
			h = &failureHistory{last: n}
			f[n.ID] = h
		}
		// A node with a broken link gives up its session on purpose, and has a probation for that.
		h.observe(n, !in.Peers[n.ID].Out)
		if h.probation.Active() {
			detail := fmt.Sprintf("it has crashed, hung or lost contact %d times in a row", h.count)
			verdicts = append(verdicts, Verdict{Node: n.ID, Finding: Finding{Reason: RepeatedFailures, Detail: detail}})
		}
	}
	return verdicts
}

func (h *failureHistory) observe(n topology.Node, countsFailure bool) {
	hasFailed := n.LostSessions > h.last.LostSessions
	hasEnded := h.last.Alive && (!n.Alive || n.Incarnation != h.last.Incarnation)
	h.last = n
	switch {
	case hasFailed && countsFailure:
		h.fail()
	case hasEnded && !hasFailed: // a clean stop, which is how an operator ends a probation
		*h = failureHistory{last: n}
	case n.Alive:
		if !h.probation.Active() {
			h.uptime += Interval
		}
		h.probation.Pass()
	}
}

// fail records a failure. The first of a series is free, so a node that has crashed once returns at once.
func (h *failureHistory) fail() {
	if h.uptime >= repeatsWithin {
		h.count = 0
	}
	h.count++
	h.uptime = 0
	if h.count > 1 {
		h.probation.Fail()
	}
}
