package nemesis

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// loseMajority kills the lost nodes at the same time. So they cannot go on without the
// survivors, and no acknowledged write may be missing afterwards.
func loseMajority(ctx context.Context, s *scene, _ []string) error {
	d := s.cluster
	lost, survivors := s.majority()
	switch {
	case len(s.window.Names) > 1:
		s.window.NotRun = "another fault could take the survivors out of the in-sync sets"
		return nil
	case lost == nil:
		s.window.NotRun = "no minority of the nodes has a copy of every partition: use three nodes"
		return nil
	}
	s.silence(lost...)
	if err := d.Kill(ctx, lost...); err != nil {
		return err
	}
	s.undo(func(ctx context.Context) error {
		for _, node := range lost {
			if err := d.Wipe(node); err != nil {
				return err
			}
		}
		return d.Start(ctx, lost...)
	})
	for _, node := range survivors {
		if err := d.Stop(ctx, node); err != nil {
			return err
		}
	}
	if err := d.Recover(ctx, survivors...); err != nil {
		return err
	}
	if err := d.Start(ctx, survivors...); err != nil {
		return err
	}
	return d.CheckRecovered(ctx, lost[0])
}

// majority returns a random majority of the nodes, without which every partition keeps an
// in-sync copy, and the other nodes. It returns nil if it finds none.
func (s *scene) majority() (lost, survivors []string) {
	const attempts = 100
	nodes := s.driver.Nodes()
	for range attempts {
		nodes = s.shuffled(nodes)
		lost, survivors = nodes[:len(nodes)/2+1], nodes[len(nodes)/2+1:]
		survives := func(c client.Member) bool { return slices.Contains(survivors, c.Node) }
		dies := func(p client.Partition) bool { return len(p.InSync) > 0 && !slices.ContainsFunc(p.InSync, survives) }
		if !slices.ContainsFunc(s.status.Partitions, dies) {
			return lost, survivors
		}
	}
	return nil, nil
}
