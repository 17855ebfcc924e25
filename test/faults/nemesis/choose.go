package nemesis

import "slices"

// The variants that select nodes.
const (
	primary = "primary"
	replica = "replica"
	leader  = "leader"
	both    = "both"
	every   = "all"
)

// byVariant returns the nodes that the variant selects. If the variant selects
// none, it returns a random node.
func byVariant(s *scene) []string {
	switch s.spec.Variant {
	case primary:
		return busiestNode(s)
	case replica:
		return []string{s.idlest()}
	case leader:
		return []string{s.leader()}
	case both:
		l := s.leader()
		return []string{l, s.busiest(l)}
	case every:
		return s.unhurt()
	default:
		return []string{s.any()}
	}
}

func busiestNode(s *scene) []string { return []string{s.busiest("")} }

func allNodes(s *scene) []string { return s.driver.Nodes() }

// unhurt returns the nodes that no fault of this strike has hit yet, or all
// nodes if there are none.
func (s *scene) unhurt() []string {
	nodes := without(s.driver.Nodes(), s.window.Nodes...)
	if len(nodes) == 0 {
		return s.driver.Nodes()
	}
	return nodes
}

func (s *scene) any() string {
	nodes := s.unhurt()
	return nodes[s.random.IntN(len(nodes))]
}

func (s *scene) leader() string {
	if slices.Contains(s.unhurt(), s.status.Leader) {
		return s.status.Leader
	}
	return s.any()
}

// led returns the number of partitions of which each node is the primary.
func (s *scene) led() map[string]int {
	led := map[string]int{}
	for _, p := range s.status.Partitions {
		led[p.Primary]++
	}
	return led
}

// busiest returns the node, other than but, that is primary of the most
// partitions.
func (s *scene) busiest(but string) string {
	led := s.led()
	return s.most(func(n string) int { return led[n] }, but)
}

// idlest returns a node that is primary of the fewest partitions.
func (s *scene) idlest() string {
	led := s.led()
	return s.most(func(n string) int { return -led[n] }, "")
}

// most returns the node, other than but, for which the function of returns the
// most. It chooses at random between equal nodes.
func (s *scene) most(of func(node string) int, but string) string {
	nodes := s.unhurt()
	if i := slices.Index(nodes, but); i >= 0 && len(nodes) > 1 {
		nodes = slices.Delete(nodes, i, i+1)
	}
	return slices.MaxFunc(s.shuffled(nodes), func(a, b string) int { return of(a) - of(b) })
}

// shuffled returns a copy of nodes in random order.
func (s *scene) shuffled(nodes []string) []string {
	nodes = slices.Clone(nodes)
	s.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// without returns a copy of nodes that lacks some of them.
func without(nodes []string, some ...string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return slices.Contains(some, n) })
}
