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
	// Degraded has all degraded nodes, whether or not they count as absent.
	Degraded []string
}

// Observe records the nodes that are down, and those that are up but degraded. The cluster waits for
// a node until the delay has passed, or until an operator drains it. ownDelay is that of the leader.
func (a *Absences) Observe(m *topology.Map, degraded []string, now, ownDelay time.Duration) (attendance Attendance) {
	a.record(m, degraded, now)
	delay := a.longestDelay(m, ownDelay)
	for _, n := range m.Nodes {
		series := a.byNode[n.ID]
		switch {
		case !series.ongoing && series.servedFor >= min(delay, stableAfter):
			delete(a.byNode, n.ID)
		case series.isAwaited(&n, delay):
			attendance.Awaited = append(attendance.Awaited, n.ID)
		case series.ongoing, series.outages > 1 && series.total >= delay:
			attendance.Overdue = append(attendance.Overdue, n.ID)
		}
	}
	return attendance
}

func (a *Absences) record(m *topology.Map, degraded []string, now time.Duration) {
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
		if series.outages > 0 {
			current[n.ID] = series
		}
	}
	a.byNode = current
	a.observed = now
}

// longestDelay returns the longest delay among the nodes, so that it does not depend on which node leads.
// A node that is down counts until its own delay has passed.
func (a *Absences) longestDelay(m *topology.Map, ownDelay time.Duration) time.Duration {
	delay := ownDelay
	for _, n := range m.Nodes {
		if n.Alive || a.byNode[n.ID].isAwaited(&n, n.ReReplicationDelay) {
			delay = max(delay, n.ReReplicationDelay)
		}
	}
	return delay
}

// isAwaited reports whether a node is absent, and the cluster would still wait for it, given a delay.
func (s absence) isAwaited(n *topology.Node, delay time.Duration) bool {
	drainedSince := n.Draining && !s.draining
	return s.ongoing && s.total < delay && !drainedSince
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
