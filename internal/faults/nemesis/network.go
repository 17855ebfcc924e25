package nemesis

import (
	"context"
	"fmt"
	"slices"
	"time"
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

var networkFaults = []fault{
	{
		name: "partition", does: "drop packets between nodes",
		variants: []string{halves, oneWay, bridge, primaryFromReplicas, primaryFromLeader, isolated, closedPorts, oneLink, zone},
		needs: func(s Spec) []Means {
			if s.Variant == isolated {
				return []Means{Isolating}
			}
			return []Means{Cutting}
		},
		begin: part,
	},
	{
		name: "netem", does: "delay, lose or reorder packets between nodes",
		variants: []string{delay, loss, reorder, oneNode},
		params:   map[string]func(string) error{delay: positiveDuration, loss: percentage, reorder: percentage},
		needs:    needs(Shaping),
		begin:    shape,
	},
}

func part(ctx context.Context, s *scene) error {
	if s.spec.Variant == isolated {
		d, node := s.driver.(Isolator), s.busiest("")
		s.silence(node)
		s.undo(func(ctx context.Context) error { return d.Unite(ctx, node) })
		return d.Isolate(ctx, node)
	}
	d := s.driver.(Network)
	s.mend(d)
	if s.spec.Variant == closedPorts {
		node := s.leader()
		s.hit(node)
		return d.ClosePorts(node)
	}
	return d.Cut(s.cuts()...)
}

// mend restores the network when the fault ends. It returns an error if the
// fault has affected no packet.
func (s *scene) mend(d Network) {
	s.undo(func(context.Context) error {
		met, err := d.Mend()
		if err == nil && met == 0 {
			return fmt.Errorf("%s affected no packet", s.spec)
		}
		s.note("%d packets", met)
		return err
	})
}

// cuts returns the links that a partition drops. The variants halves, bridge and zone
// separate groups of nodes. The others cut links of a single node.
func (s *scene) cuts() []Link {
	nodes := s.driver.Nodes()
	s.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	middle := len(nodes) / 2
	switch s.spec.Variant {
	case oneWay:
		s.hit(nodes[0])
		if s.random.IntN(2) == 0 {
			s.note("nothing from it arrives")
			return links(nodes[:1], nodes[1:])
		}
		s.note("nothing arrives at it")
		return links(nodes[1:], nodes[:1])
	case bridge:
		s.hit(nodes[middle])
		return between(nodes[:middle], nodes[middle+1:])
	case primaryFromReplicas:
		l := s.leader()
		p := s.busiest(l)
		s.hit(p)
		var replicas []string
		for _, n := range s.others(p) {
			if n != l {
				replicas = append(replicas, n)
			}
		}
		return between([]string{p}, replicas)
	case primaryFromLeader:
		l := s.leader()
		p := s.busiest(l)
		s.hit(p, l)
		return between([]string{p}, []string{l})
	case oneLink:
		l := s.leader()
		followers := slices.DeleteFunc(nodes, func(n string) bool { return n == l })
		s.hit(followers[:2]...)
		return between(followers[:1], followers[1:2])
	case zone:
		lost := s.zoneOf(s.leader())
		s.hit(lost...)
		return between(lost, slices.DeleteFunc(nodes, func(n string) bool { return slices.Contains(lost, n) }))
	default:
		s.hit(nodes[:middle]...)
		return between(nodes[:middle], nodes[middle:])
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

func shape(_ context.Context, s *scene) error {
	d := s.driver.(Network)
	sh := Shape{Delay: s.spec.duration(delay, 0), Loss: s.spec.share(loss), Reorder: s.spec.share(reorder)}
	switch s.spec.Variant {
	case delay:
		sh.Delay = max(sh.Delay, usualDelay)
	case loss:
		sh.Loss = max(sh.Loss, usualLoss)
	case reorder:
		sh.Reorder = max(sh.Reorder, usualReorder)
	case oneNode:
		if sh == (Shape{}) {
			sh.Delay = usualDelay
		}
	}
	if sh.Reorder > 0 && sh.Delay == 0 {
		sh.Delay = usualDelay / 2 // only delayed packets can be overtaken
	}
	s.note("delay %v, loss %v%%, reorder %v%%", sh.Delay, sh.Loss*100, sh.Reorder*100)
	s.mend(d)
	if s.spec.Variant == oneNode {
		node := s.busiest("")
		s.hit(node)
		s.undo(func(ctx context.Context) error {
			s.noteRoles(ctx, node)
			return nil
		})
		return d.Shape(sh, between([]string{node}, s.others(node))...)
	}
	nodes := s.driver.Nodes()
	s.hit(nodes...)
	return d.Shape(sh, links(nodes, nodes)...)
}
