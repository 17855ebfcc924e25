package nemesis

import "context"

// Cloning needs a [Cloner].
const Cloning Means = "cloning"

// Cloner starts second processes of running nodes.
type Cloner interface {
	// Clone copies the data of the nodes, and starts the copies on other ports. It returns
	// an error unless all of them are refused. No copy runs when it returns.
	Clone(ctx context.Context, nodes ...string) error
}

var cloneFaults = []fault{{
	name: "clone", does: "start nodes from cloned data directories, which the cluster must reject",
	variants: []string{every, primary, leader},
	needs:    needs(Cloning),
	begin:    clone,
}}

func clone(ctx context.Context, s *scene) error {
	nodes := s.victims()
	s.hit(nodes...)
	return s.driver.(Cloner).Clone(ctx, nodes...)
}
