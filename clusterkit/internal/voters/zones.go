package voters

import "slices"

// Zones counts nodes or voters by zone. Nodes without a zone share the zone "".
type Zones map[string]int

// Seats returns how many of the given number of votes these nodes can take, if the loss of any one
// zone must leave a quorum.
func (z Zones) Seats(votes int) int {
	perZone := votes - quorum(votes)
	seats := 0
	for _, nodes := range z {
		seats += min(nodes, perZone)
	}
	return min(seats, votes)
}

// Limit returns how many of these nodes should vote at most. It is below [Max] if only three
// voters survive the loss of any zone, as with the zones a, a, b and c.
func (z Zones) Limit() int {
	if len(z) == fewVoters && z.Seats(Max) < Max {
		return fewVoters
	}
	return Max
}

// CanSpread reports whether these voters are spread more evenly if a vote moves to the zone.
func (z Zones) CanSpread(to string) bool {
	for _, voters := range z {
		if voters > z[to]+1 {
			return true
		}
	}
	return false
}

// zonesOf counts the selected members that are not draining.
func zonesOf(servers []Server, selected func(Server) bool) Zones {
	zones := Zones{}
	for _, s := range servers {
		if s.stays() && selected(s) {
			zones[s.zone]++
		}
	}
	return zones
}

// keepsVote reports whether the server is a voter that need not be replaced.
func (s Server) keepsVote() bool { return s.voter && !s.lost && !s.dead && !s.removed && !s.draining }

// limitOf returns how many of the servers should vote at most.
func limitOf(servers []Server) int {
	voters := 0
	for _, s := range servers {
		if s.voter && !s.removed && !s.draining {
			voters++
		}
	}
	if voters >= Max {
		return Max // with fewer voters, fewer could fail
	}
	// Nodes that are down count, so that an outage does not raise the number permanently.
	all := zonesOf(servers, func(Server) bool { return true })
	// A fourth voter waits until the fifth can follow it.
	ready := zonesOf(servers, func(s Server) bool { return s.keepsVote() || s.proven })
	return min(all.Limit(), ready.Limit())
}

// emptiestFirst returns the servers, ordered by the number of voters in their zones. Servers with
// equal numbers keep their order.
func emptiestFirst(servers []Server, voters Zones) []Server {
	return slices.SortedStableFunc(slices.Values(servers), func(a, b Server) int { return voters[a.zone] - voters[b.zone] })
}

// fullestFirst is like emptiestFirst, and begins with the highest number.
func fullestFirst(servers []Server, voters Zones) []Server {
	return slices.SortedStableFunc(slices.Values(servers), func(a, b Server) int { return voters[b.zone] - voters[a.zone] })
}
