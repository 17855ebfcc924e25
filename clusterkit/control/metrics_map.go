package control

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// primaryCause says why a partition has a new epoch.
type primaryCause string

const (
	// causeAssigned: the partition starts empty.
	causeAssigned primaryCause = "assigned"
	// causeFailover: the node of the primary was lost or has restarted.
	causeFailover primaryCause = "failover"
	// causeStopped: the node of the primary has stopped cleanly.
	causeStopped primaryCause = "stopped"
	// causeHandedOver: the primary has handed over to another node.
	causeHandedOver primaryCause = "handed_over"
	// causeRestarted: the same node is the primary again after a restart.
	causeRestarted primaryCause = "restarted"
	// causeReturned: there is a primary again after a time without one.
	causeReturned primaryCause = "returned"
	// causeForced: an operator has accepted data loss.
	causeForced primaryCause = "forced"
	// causeNone: the partition has no primary, and no copy can become one.
	causeNone primaryCause = "none"
)

var primaryCauses = []primaryCause{
	causeAssigned, causeFailover, causeStopped, causeHandedOver, causeRestarted, causeReturned, causeForced, causeNone,
}

// causeOf returns why the partition has a new epoch, or "" if it has none. The maps
// must be consecutive.
func causeOf(prev, next *topology.Map, i int) primaryCause {
	was, is := &prev.Partitions[i], &next.Partitions[i]
	if was.Epoch == is.Epoch {
		return ""
	}
	before, after := prev.Node(was.Primary), next.Node(was.Primary)
	switch {
	case was.Forced != is.Forced:
		return causeForced
	case was.Began != is.Began:
		return causeAssigned
	case is.Primary == "":
		return causeNone
	case before == nil || !before.Alive:
		return causeReturned
	case was.Primary == is.Primary:
		return causeRestarted
	case after != nil && after.Alive && after.Incarnation == before.Incarnation:
		return causeHandedOver
	case strings.HasSuffix(is.Reason, state.StoppedReason):
		return causeStopped
	default:
		return causeFailover
	}
}

// MapCounters count the changes of the map since this node has joined.
type MapCounters struct {
	// joined reports whether the map includes the start of this node's session.
	joined func(*topology.Map) bool
	live   bool

	changes   prometheus.Counter
	primaries *prometheus.CounterVec
}

// NewMapCounters returns counters that begin with the first map for which joined is true.
func NewMapCounters(joined func(*topology.Map) bool) *MapCounters {
	c := &MapCounters{
		joined: joined,
		changes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "clusterkit_map_changes_total", Help: "Cluster map changes that this node has observed since it joined.",
		}),
		primaries: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "clusterkit_primary_changes_total", Help: "Partition primary changes (new epochs), such as failovers, that this node has observed since it joined.",
		}, []string{"cause"}),
	}
	for _, cause := range primaryCauses {
		c.primaries.WithLabelValues(string(cause))
	}
	return c
}

// Observe counts the changes from one map to the next. It is called with every change,
// in order, and does not block.
func (c *MapCounters) Observe(prev, next *topology.Map) {
	if c.live = c.live || prev != nil && c.joined(prev); !c.live {
		return
	}
	c.changes.Add(float64(next.Version - prev.Version))
	if len(prev.Partitions) == 0 || &prev.Partitions[0] == &next.Partitions[0] {
		return
	}
	for i := range next.Partitions {
		if cause := causeOf(prev, next, i); cause != "" {
			c.primaries.WithLabelValues(string(cause)).Inc()
		}
	}
}

// Describe implements [prometheus.Collector], like Collect.
func (c *MapCounters) Describe(ch chan<- *prometheus.Desc) {
	c.changes.Describe(ch)
	c.primaries.Describe(ch)
}

// Collect sends the counters.
func (c *MapCounters) Collect(ch chan<- prometheus.Metric) {
	c.changes.Collect(ch)
	c.primaries.Collect(ch)
}
