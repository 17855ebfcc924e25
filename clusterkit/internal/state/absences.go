package state

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// stableAfter is how long a node must serve before its absence is forgotten, unless the
// re-replication delay is shorter.
const stableAfter = time.Minute

// Absences tracks the nodes that do not serve as replicas, during the term of one leader. A node is
// absent while it is down or degraded. If it keeps restarting, its outages add up. So a crash loop
// cannot postpone re-replication forever. The zero value is ready for use.
type Absences struct {
	byNode map[string]absence
	// observed is the time of the last call of Observe.
	observed time.Duration
}

// absence is a series of outages of one node.
type absence struct {
	outages int
	// total is their combined length.
	total time.Duration
	// ongoing is set during an outage. Otherwise servedFor is the time since the last one.
	ongoing   bool
	servedFor time.Duration
	// draining is whether the node was draining when the last outage began.
	draining bool
	// process is the one that it had then.
	process string
}

// Attendance says which nodes placement cannot count on.
type Attendance struct {
	// Awaited nodes are absent, and keep their replicas for now.
	Awaited []string
	// Overdue nodes have been absent for too long, and get no replicas even while they are up.
	Overdue []string
}

// Observe records the nodes that are down, and those that are up but degraded. The cluster waits for
// a node until the delay has passed, or until an operator drains it.
func (a *Absences) Observe(m *topology.Map, degraded []string, now, delay time.Duration) (attendance Attendance) {
	current := make(map[string]absence)
	for _, n := range m.Nodes {
		isAbsent := !n.Alive || slices.Contains(degraded, n.ID)
		series := a.byNode[n.ID]
		if isAbsent && !series.ongoing {
			series = series.begin(&n)
		} else {
			series = series.extend(now - a.observed)
		}
		series.ongoing = isAbsent
		if series.outages == 0 || series.servedFor >= min(delay, stableAfter) {
			continue
		}
		current[n.ID] = series
		drainedSince := n.Draining && !series.draining
		switch inTime := series.total < delay && !drainedSince; {
		case isAbsent && inTime:
			attendance.Awaited = append(attendance.Awaited, n.ID)
		case isAbsent, series.outages > 1 && series.total >= delay:
			attendance.Overdue = append(attendance.Overdue, n.ID)
		}
	}
	a.byNode = current
	a.observed = now
	return attendance
}

// begin returns the series with a new outage.
func (s absence) begin(n *topology.Node) absence {
	next := absence{outages: 1, draining: n.Draining, process: n.Process}
	if n.Process == s.process { // it has not restarted, so the cause was a cut link, for example
		return next
	}
	next.outages += s.outages
	if s.outages > 1 { // one restart is no loop
		next.total = s.total
	}
	return next
}

// extend returns the series after some more time in its current state.
func (s absence) extend(elapsed time.Duration) absence {
	if s.ongoing {
		s.total += elapsed
	} else {
		s.servedFor += elapsed
	}
	return s
}
