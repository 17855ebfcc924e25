package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// scene is the state of one fault while it is active.
type scene struct {
	driver Driver
	spec   Spec
	random *rand.Rand
	// note adds a detail to the description of the fault.
	note   func(format string, args ...any)
	window *Window
	undos  []func(context.Context) error

	// Only [Run] sets these. cluster is the driver, and status is from before the fault.
	cluster Cluster
	status  *client.Status
}

// begin chooses the nodes, and injects the fault.
func (s *scene) begin(ctx context.Context) error {
	f, _ := faultOf(s.spec.Name)
	var nodes []string
	if f.choose != nil {
		nodes = f.choose(s)
	}
	s.hit(nodes...)
	if f.silences {
		s.silence(nodes...)
	}
	return f.inject(ctx, s, nodes)
}

// undo adds a step that ends the fault. The steps run in reverse order.
func (s *scene) undo(do func(context.Context) error) { s.undos = append(s.undos, do) }

// heal runs all steps that end the fault, even if some of them fail.
func (s *scene) heal(ctx context.Context) error {
	var errs []error
	for _, undo := range slices.Backward(s.undos) {
		errs = append(errs, undo(ctx))
	}
	s.undos = nil
	return errors.Join(errs...)
}

// hit records the nodes that the fault affects.
func (s *scene) hit(nodes ...string) {
	for _, n := range nodes {
		if !slices.Contains(s.window.Nodes, n) {
			s.window.Nodes = append(s.window.Nodes, n)
		}
	}
}

// noteRoles records in how many in-sync sets a node still is, if a real cluster answers.
func (s *scene) noteRoles(ctx context.Context, node string) {
	if s.cluster == nil {
		return
	}
	if status, err := s.cluster.Status(ctx); err == nil {
		s.note("%s ended in %d of %d in-sync sets", node, InSyncSets(status, node), len(status.Partitions))
	}
}

// InSyncSets returns the number of in-sync sets that contain a node.
func InSyncSets(s *client.Status, node string) (sets int) {
	for _, p := range s.Partitions {
		if slices.ContainsFunc(p.InSync, func(m client.Member) bool { return m.Node == node }) {
			sets++
		}
	}
	return sets
}

// silence records that nodes stop answering for a while. If too few other nodes
// are left, it records that the whole cluster is down.
func (s *scene) silence(nodes ...string) {
	s.hit(nodes...)
	all := len(s.driver.Nodes())
	if left := all - len(nodes); left < max(s.status.MinInSync, all/2+1) {
		s.window.Down = true
	}
}
