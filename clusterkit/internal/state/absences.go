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
// absent while it is down or degraded. From the second one on, its outages add up, so a crash loop cannot keep restarting
// the re-replication delay. The zero value is ready for use.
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
		if !series.ongoing {
			series.draining = n.Draining
		}
		series = series.next(isAbsent, now-a.observed)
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

// next returns the series after some more time, at the end of which the node is absent or not.
func (s absence) next(isAbsent bool, elapsed time.Duration) absence {
	if s.ongoing {
		s.total += elapsed
	} else {
		s.servedFor += elapsed
	}
	if isAbsent && !s.ongoing {
		if s.outages == 1 { // one outage is no loop, and does not shorten the next wait
			s.total = 0
		}
		s.outages++
		s.servedFor = 0
	}
	s.ongoing = isAbsent
	return s
}
