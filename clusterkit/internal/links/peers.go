package links

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
)

// peers returns what package degraded needs to know about the other nodes that run, by node ID.
func (s *State) peers() map[string]degraded.Peer {
	slow := s.view.slowLinks()[s.own.Server]
	peers := map[string]degraded.Peer{}
	for server, report := range s.view.Reports {
		if server == s.own.Server {
			continue
		}
		if s.summarized[server] && report.Role == (Role{}) && len(report.Health.Verdicts) == 0 {
			continue // it has nothing to say
		}
		peers[raftnode.NodeIDOf(server)] = degraded.Peer{
			Report:     report.Health,
			RoundTrip:  s.roundTrips[server],
			Exempt:     s.own.Distant || report.Distant || slices.Contains(slow, server),
			Out:        report.Role.Out,
			Unmeasured: s.summarized[server],
		}
	}
	return peers
}
