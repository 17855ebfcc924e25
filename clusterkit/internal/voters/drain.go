package voters

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// An operator stops a drained node next, so the majority must not depend on it:
//
//   - A draining node gets no vote. Other nodes get one in its place.
//   - It loses its vote even if no node can take it. Otherwise three drained nodes of six would
//     leave five voters, of which two are about to stop.
//   - One draining node keeps its vote if the other voters are an even number. It breaks ties while
//     it runs, and its stop costs nothing: two of three voters are a majority, as are two of two.
//   - A draining leader resigns, because Raft's leader must be a voter.

// drainSettleTime is how long a new drain must last before it lowers an odd number of voters. It is
// longer than a session, so a node that was switched off before that drain is known to be down.
//
// For example, a, b and c vote. An operator drains b, switches it off, and at once drains c. While b
// still counts as up, the leader a might take the vote from c, and a and b would have no majority.
const drainSettleTime = 3 * time.Second

// suspendDrains lets draining nodes vote like all others if fewer nodes stay than a partition has
// copies. The draining nodes then keep their copies too: see state.Placeable.
func suspendDrains(servers []Server, replicationFactor int) {
	staying := 0
	for _, s := range servers {
		if s.stays() && !s.lost {
			staying++
		}
	}
	if staying >= replicationFactor {
		return
	}
	for i := range servers {
		servers[i].draining = false
	}
}

// stays reports whether the server is that of a node that is not draining.
func (s Server) stays() bool { return s.member && !s.draining }

// mustShrink reports whether a draining voter has to go although no other server takes its vote.
// limit is the highest number of voters.
func mustShrink(servers []Server, t votes, limit int) bool {
	// A node that has just joined, or that restarts, can soon take the vote.
	awaited := func(s Server) bool { return s.stays() && !s.voter && !s.proven && !s.lost }
	if t.draining == 0 || slices.ContainsFunc(servers, awaited) {
		return false
	}
	return t.leaving > 1 || t.voters > limit
}

// Successors returns the servers to which a draining leader may transfer the leadership.
func Successors(servers []Server) []raft.ServerID {
	var ids []raft.ServerID
	for _, s := range servers {
		if s.voter && s.stays() && s.caughtUp && s.mayLead {
			ids = append(ids, s.id)
		}
	}
	return ids
}
