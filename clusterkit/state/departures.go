package state

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// An in-sync copy may answer reads, because no write is acknowledged without it. If the copy is
// taken out of the in-sync set, its node goes on answering until it gets that map. So the map
// lists the removal as a departure, and writes wait for the copy until it has certainly stopped.

// settleDepartures adds a departure for each copy that has left an in-sync set between two maps.
// It drops those of the nodes whose sessions have ended, because they have no lease any more.
func settleDepartures(base, next *topology.Map) {
	if base.Protocol < protocol.FollowerReads {
		return
	}
	shared := true // next.Partitions may be the slice of base
	for i := range next.Partitions {
		departures := departuresOf(base, next, i)
		if slices.Equal(departures, next.Partitions[i].Departures) {
			continue
		}
		if shared {
			next.Partitions = slices.Clone(next.Partitions)
			shared = false
		}
		next.Partitions[i].Departures = departures
	}
}

// departuresOf returns the departures that a partition has in the next map.
func departuresOf(base, next *topology.Map, partition int) []topology.Departure {
	before := &base.Partitions[partition]
	after := &next.Partitions[partition]
	var departures []topology.Departure
	for _, departure := range after.Departures {
		if !sessionEnds(base, next, departure.Member) {
			departures = append(departures, departure)
		}
	}
	if before.Version == after.Version {
		return departures
	}
	for _, member := range before.InSync {
		if !after.IsInSync(member) && base.Present(member) && !sessionEnds(base, next, member) {
			departures = append(departures, topology.Departure{Member: member, MapVersion: next.Version})
		}
	}
	return departures
}

// sessionEnds reports whether the session of a copy's node ends between two maps. The removal of a
// running node does not count, because that node may still use its lease.
func sessionEnds(base, next *topology.Map, member topology.Member) bool {
	if !base.Present(member) || next.Node(member.Node) == nil {
		return false
	}
	session := Session{Node: member.Node, Incarnation: base.Node(member.Node).Incarnation}
	return !session.OpenIn(next)
}

// ConfirmDepartures says that a node no longer uses any map before a version. It ends the
// departures that this version shows. That stays true, so the command may be late or repeated.
type ConfirmDepartures struct {
	// Store is that of the node. The leader leaves it empty, and so speaks for all nodes, when
	// every read lease for an earlier map has expired.
	Store      string `json:"store,omitempty"`
	MapVersion uint64 `json:"map_version"`
}

func (ConfirmDepartures) kind() commandKind { return kindConfirmDepartures }

func (c ConfirmDepartures) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	if m == nil {
		return m, refuse(fault.CodeNoCluster, "")
	}
	e := newEdit(m)
	for i := range m.Partitions {
		departures := m.Partitions[i].Departures
		if !slices.ContainsFunc(departures, c.ends) {
			continue
		}
		var open []topology.Departure
		for _, departure := range departures {
			if !c.ends(departure) {
				open = append(open, departure)
			}
		}
		e.partition(i).Departures = open
	}
	return e.result(), Result{}
}

func (c ConfirmDepartures) ends(departure topology.Departure) bool {
	return departure.MapVersion <= c.MapVersion && (c.Store == "" || c.Store == departure.Member.Store)
}

// Changes reports whether the command would end a departure of the map.
func (c ConfirmDepartures) Changes(m *topology.Map) bool {
	for i := range m.Partitions {
		if slices.ContainsFunc(m.Partitions[i].Departures, c.ends) {
			return true
		}
	}
	return false
}
