package nemesis

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/test/faults/cable"
)

// The variants of the faults partition and netem.
const (
	halves              = "halves"
	oneWay              = "one-way"
	bridge              = "bridge"
	primaryFromReplicas = "primary-from-replicas"
	primaryFromLeader   = "primary-from-leader"
	isolated            = "isolated"
	closedPorts         = "closed-ports"
	oneLink             = "link"
	zone                = "zone"

	delay   = "delay"
	loss    = "loss"
	reorder = "reorder"
	oneNode = "one-node"
)

// partedNodes returns one side of a network partition, the ends of a link, or a single node.
func partedNodes(s *scene) []string {
	switch s.spec.Variant {
	case isolated:
		return busiestNode(s)
	case closedPorts:
		return []string{s.leader()}
	}
	nodes := s.shuffled(s.driver.Nodes())
	middle := len(nodes) / 2
	switch s.spec.Variant {
	case oneWay:
		return nodes[:1]
	case bridge:
		return []string{nodes[middle]}
	case primaryFromReplicas:
		return []string{s.busiest(s.status.Leader)}
	case primaryFromLeader:
		l := s.leader()
		return []string{s.busiest(l), l}
	case oneLink:
		return without(nodes, s.leader())[:2]
	case zone:
		return s.zoneOf(s.leader())
	default:
		return nodes[:middle]
	}
}

// zoneOf returns the nodes in the zone of a node. One without a zone is alone.
func (s *scene) zoneOf(node string) []string {
	zones := map[string]string{}
	for _, n := range s.status.Nodes {
		zones[n.ID] = n.Zone
	}
	if zones[node] == "" {
		return []string{node}
	}
	s.note("zone %s", zones[node])
	return slices.DeleteFunc(s.driver.Nodes(), func(n string) bool { return zones[n] != zones[node] })
}

func part(_ context.Context, s *scene, nodes []string) error {
	if s.spec.Variant == isolated {
		s.silence(nodes...)
		s.undo(func(context.Context) error { return s.cluster.Unite(nodes[0]) })
		return s.cluster.Isolate(nodes[0])
	}
	s.mendLater()
	if s.spec.Variant == closedPorts {
		return s.driver.ClosePorts(nodes[0])
	}
	return s.driver.Shape(cable.Shape{Cut: true}, s.cuts(nodes)...)
}

// mendLater restores the network when the fault ends. That fails if the fault has affected no packet.
func (s *scene) mendLater() {
	s.undo(func(context.Context) error {
		packets := s.driver.Mend()
		if packets == 0 {
			return fmt.Errorf("%s affected no packet", s.spec)
		}
		if packets != Uncounted {
			s.note("%d packets", packets)
		}
		return nil
	})
}

// cuts returns the links that a partition drops, for the result of [partedNodes].
func (s *scene) cuts(nodes []string) []Link {
	others := without(s.driver.Nodes(), nodes...)
	switch s.spec.Variant {
	case oneWay:
		if s.random.IntN(2) == 0 {
			s.note("nothing from it arrives")
			return links(nodes, others)
		}
		s.note("nothing arrives at it")
		return links(others, nodes)
	case bridge:
		others = s.shuffled(others)
		middle := (len(others) + 1) / 2
		return between(others[:middle], others[middle:])
	case primaryFromReplicas:
		return between(nodes, without(others, s.status.Leader))
	case primaryFromLeader, oneLink:
		return between(nodes[:1], nodes[1:])
	default:
		return between(nodes, others)
	}
}

func links(from, to []string) []Link {
	var all []Link
	for _, f := range from {
		for _, t := range to {
			if f != t {
				all = append(all, Link{f, t})
			}
		}
	}
	return all
}

func between(a, b []string) []Link { return append(links(a, b), links(b, a)...) }

const (
	usualDelay   = 50 * time.Millisecond
	usualLoss    = 0.05
	usualReorder = 0.25
)

// shapedNodes returns the nodes whose links netem makes bad.
func shapedNodes(s *scene) []string {
	if s.spec.Variant == oneNode {
		return busiestNode(s)
	}
	return allNodes(s)
}

func shape(_ context.Context, s *scene, nodes []string) error {
	sh := cable.Shape{Delay: s.spec.duration(delay, 0), Loss: s.spec.share(loss), Reorder: s.spec.share(reorder)}
	switch s.spec.Variant {
	case delay:
		sh.Delay = max(sh.Delay, usualDelay)
	case loss:
		sh.Loss = max(sh.Loss, usualLoss)
	case reorder:
		sh.Reorder = max(sh.Reorder, usualReorder)
	case oneNode:
		if len(s.spec.params) == 0 {
			sh.Delay = usualDelay
		}
	}
	if sh.Reorder > 0 && sh.Delay == 0 {
		sh.Delay = usualDelay / 2 // only delayed packets can be overtaken
	}
	s.note("delay %v, loss %v%%, reorder %v%%", sh.Delay, sh.Loss*100, sh.Reorder*100)
	s.mendLater()
	if s.spec.Variant != oneNode {
		return s.driver.Shape(sh, links(nodes, nodes)...)
	}
	s.undo(func(ctx context.Context) error {
		s.noteRoles(ctx, nodes[0])
		return nil
	})
	return s.driver.Shape(sh, between(nodes, s.driver.Nodes())...)
}
