package links

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
)

// longCut is the time in which one end of a known cut would have lost its session, if it could.
const longCut = 4 * time.Second

// State is the result of one decision. It is immutable. Its methods name nodes by their IDs, unless
// they say otherwise.
type State struct {
	own  Report
	view View
	// findings is own without its measurements, in a large cluster. It keeps its address while it is unchanged.
	findings *Report
	// directory is set on a voter of a large cluster.
	directory *directory
	// summarized has the servers whose reports in view are only summaries.
	summarized map[string]bool
	// missed are the servers that this node does not hear itself.
	missed []string
	// silent are the missed servers whose reports no other server relays.
	silent []string
	// longCuts are the running servers that have been unreachable for longCut.
	longCuts []string
	// roundTrips has the round trip to each server whose link works.
	roundTrips map[string]time.Duration
}

// LongestRoundTrip returns the round trip of the slowest link that works, or 0 if none is known.
func (s *State) LongestRoundTrip() (longest time.Duration) {
	for _, roundTrip := range s.roundTrips {
		longest = max(longest, roundTrip)
	}
	return longest
}

// RoundTrip returns the round trip to a server, or 0 if it is not known.
func (s *State) RoundTrip(server string) time.Duration { return s.roundTrips[server] }

// Role returns the role of this node.
func (s *State) Role() Role { return s.own.Role }

// Followers returns the nodes that should not be the Raft leader.
func (s *State) Followers() (ids []string) {
	for server, report := range s.view.Reports {
		if report.Role.Follows {
			ids = append(ids, raftnode.NodeIDOf(server))
		}
	}
	slices.Sort(ids)
	return ids
}

// Successors returns the Raft IDs of the other voters that could be the leader.
func (s *State) Successors() []string {
	return s.view.running().only(func(server string) bool {
		fit := !s.view.Reports[server].Role.Follows && s.own.reaches(server)
		return fit && server != s.own.Server && slices.Contains(s.view.Voters, server)
	})
}

// OutOfReach returns the nodes that this one cannot reach, although others can. It omits cuts
// that are younger than longCut.
func (s *State) OutOfReach() []string {
	return nodeIDs(servers(s.longCuts).only(func(server string) bool {
		for other, report := range s.view.Reports {
			if other != server && s.alwaysPing(other, server) && report.reaches(server) {
				return true
			}
		}
		return false
	}))
}

// alwaysPing reports whether two servers certainly ping each other. The report of a server says nothing about
// those that it does not ping.
func (s *State) alwaysPing(one, other string) bool {
	isLarge := s.findings != nil
	return !isLarge || slices.Contains(s.view.Voters, one) || slices.Contains(s.view.Voters, other)
}

// Count returns the number of this node's cut links and slow links to nodes that run.
func (s *State) Count() (cut, slow int) {
	return len(s.view.cuts()[s.own.Server]), len(s.view.slowLinks()[s.own.Server])
}

// standsOutByLoss reports whether most links of this node lose packets, unlike those of most other nodes.
func (s *State) standsOutByLoss() bool {
	running := s.view.running()
	lossy := running.only(func(server string) bool { return s.view.Reports[server].Lossy })
	return s.own.Lossy && 2*len(lossy) < len(running)
}

// hasUselessLinkToLiveServer reports whether this node has one of [View.uselessLinks].
// It ignores silent servers, because they may have failed with an outdated report.
// For example, that report calls this node unreachable, although it has resumed since.
func (s *State) hasUselessLinkToLiveServer() bool {
	others := servers(s.view.uselessLinks()[s.own.Server])
	return len(others.without(s.silent...)) > 0
}

// missesActiveServer reports whether this node does not hear a server that runs and has all its roles.
func (s *State) missesActiveServer() bool {
	return slices.ContainsFunc(s.missed, func(server string) bool {
		report, runs := s.view.Reports[server]
		return runs && !report.Role.Avoided
	})
}

// nodeIDs returns the sorted IDs of the nodes of some servers.
func nodeIDs(all []string) []string {
	var ids []string
	for _, server := range all {
		ids = append(ids, raftnode.NodeIDOf(server))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
