package voters

import (
	"math"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// While a voter is down, the quorum survives one failure fewer. So the leader replaces it after
// [Timeouts.Crash]. A wrong guess is safe, because [Next] keeps the number of voters that may fail
// even if the replaced voter still runs. It only costs changes of the configuration.
//
// A rolling restart should not pay that for each node. A voter therefore keeps its vote for
// [Timeouts.Loss] if its absence looks like one:
//
//   - It has stopped cleanly.
//   - No other node is down, apart from non-voters that have long been lost.
//   - No node has joined since it stopped. Such a node is probably its replacement.
//
// Among an even number of voters, none is spared, because its vote only raises the quorum. For example,
// three live voters of four survive no further failure, but three of three do.

// beforeTerm is earlier than any time that a leader observes.
const beforeTerm = time.Duration(math.MinInt64)

// joinedAt returns when a server has entered Raft's configuration. One whose node has not registered
// is still joining, even if it was accepted before the first review of this term.
func (w *Watch) joinedAt(id raft.ServerID, registered bool, now time.Duration) time.Duration {
	if standing, known := w.standing[id]; known {
		return standing.joinedAt
	}
	if !w.hasObserved && registered {
		return beforeTerm
	}
	return now
}

// markDead marks the voters to replace. It expects the standing of all servers to be current.
func (w *Watch) markDead(servers []Server, m *topology.Map, now time.Duration) {
	for i, s := range servers {
		standing := w.standing[s.id]
		isOverdue := standing.condition == away && now-standing.since >= w.timeouts.Crash
		servers[i].dead = s.voter && !s.self && isOverdue && !w.isSpared(s, servers, m)
	}
}

// isSpared reports whether an absent voter keeps its vote because it is probably restarting.
func (w *Watch) isSpared(absent Server, servers []Server, m *topology.Map) bool {
	if tally(servers).voters%2 == 0 {
		return false
	}
	stopped := nodeOfServer(m, absent.id).Stopped
	isAlsoDown := func(s Server) bool { return s.id != absent.id && !s.live && (s.voter || !s.lost) }
	hasJoinedSince := func(s Server) bool { return w.standing[s.id].joinedAt >= w.standing[absent.id].since }
	return stopped && !slices.ContainsFunc(servers, isAlsoDown) && !slices.ContainsFunc(servers, hasJoinedSince)
}
