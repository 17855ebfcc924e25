package control

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// EventKind is the kind of an [Event].
type EventKind string

const (
	// NodeJoined reports that a node has joined the cluster for the first time.
	NodeJoined EventKind = "node_joined"
	// NodeLeft reports that the session of a node has ended. The node stopped, died,
	// was cut off or was removed.
	NodeLeft EventKind = "node_left"
	// NodeRemoved reports that a node was permanently removed from the cluster.
	NodeRemoved EventKind = "node_removed"
	// NodeReturned reports that a node that had left has a new session. A node that
	// restarts quickly produces both NodeLeft and NodeReturned.
	NodeReturned EventKind = "node_returned"
	// RebalanceStarted reports that copies or primaries have started to move to their
	// planned nodes.
	RebalanceStarted EventKind = "rebalance_started"
	// RebalanceFinished reports that no move is in progress. Moves that [topology.Map.Moves]
	// still lists are waiting, for example for a dead node or for the end of a pause.
	RebalanceFinished EventKind = "rebalance_finished"
	// HealthChanged reports that the status of [topology.Map.Health] has changed.
	HealthChanged EventKind = "health_changed"
)

// Event is a change in the cluster, derived from the cluster map.
type Event struct {
	Kind EventKind
	// MapVersion is the version of the map that shows the change.
	MapVersion uint64
	// Node is the node that joined, returned, left or was removed. For a node that left
	// or was removed, it is the last known state. It is zero for other kinds.
	Node topology.Node
	// Before and Health are the health before and after HealthChanged. They are zero
	// for other kinds.
	Before, Health topology.Health
}

// eventsBetween returns the events between a map and a later one. Changes that were undone
// in between are missing. For each node, NodeLeft and NodeReturned alternate.
func eventsBetween(prev, next *topology.Map) []Event {
	events := nodeEvents(prev, next)
	switch before, after := rebalancing(prev), rebalancing(next); {
	case after && !before:
		events = append(events, Event{Kind: RebalanceStarted})
	case before && !after:
		events = append(events, Event{Kind: RebalanceFinished})
	}
	if before, after := prev.Health(), next.Health(); before.Status != after.Status {
		events = append(events, Event{Kind: HealthChanged, Before: before, Health: after})
	}
	for i := range events {
		events[i].MapVersion = next.Version
	}
	return events
}

// nodeEvents returns the events about nodes, in the order of their IDs.
func nodeEvents(prev, next *topology.Map) []Event {
	if state.SameNodes(prev, next) {
		return nil
	}
	var events []Event
	for _, is := range next.Nodes {
		was := is
		was.Alive = true
		if known := prev.Node(is.ID); known != nil {
			was = *known
		} else {
			events = append(events, Event{Kind: NodeJoined, Node: is})
		}
		another := was.Incarnation != is.Incarnation
		if was.Alive && (another || !is.Alive) {
			events = append(events, left(was))
		}
		if is.Alive && (another || !was.Alive) {
			events = append(events, Event{Kind: NodeReturned, Node: is})
		}
	}
	for _, was := range prev.Nodes {
		if next.Node(was.ID) != nil {
			continue
		}
		if was.Alive {
			events = append(events, left(was))
		}
		events = append(events, Event{Kind: NodeRemoved, Node: was})
	}
	slices.SortStableFunc(events, func(a, b Event) int { return cmp.Compare(a.Node.ID, b.Node.ID) })
	return events
}

func left(n topology.Node) Event {
	n.Alive = false
	return Event{Kind: NodeLeft, Node: n}
}

// rebalancing reports whether a move goes on.
func rebalancing(m *topology.Map) bool {
	// Most of the time there is none, which is quickly seen.
	settled := !slices.ContainsFunc(m.Partitions, func(p topology.Partition) bool { return !topology.Settled(m, &p) })
	return !settled && slices.ContainsFunc(m.Moves(), func(move topology.Move) bool { return move.Waiting == "" })
}
