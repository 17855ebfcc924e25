package nemesis

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Recovering needs a [Recoverer].
const Recovering Means = "recovering"

// Recoverer revives a cluster that has lost most of its nodes.
type Recoverer interface {
	// Recover runs kvnode recover on the stopped survivors.
	Recover(ctx context.Context, survivors ...string) error
	// CheckRecovered returns an error unless the running survivors serve the reads of all
	// partitions, and accept writes only where they have enough copies. It also starts a lost
	// node with its old data, which must be refused and end.
	CheckRecovered(ctx context.Context, lost string) error
	// Replace starts lost nodes with empty disks.
	Replace(ctx context.Context, lost ...string) error
}

var majorityFaults = []fault{{
	name: "lost-majority", does: "lose quorum permanently, recover the survivors, and add empty nodes",
	losesDisk: true,
	needs:     needs(Killing, Recovering),
	begin:     loseMajority,
}}

// loseMajority kills the lost nodes at the same time. So they cannot go on without the
// survivors, and no acknowledged write may be missing afterwards.
func loseMajority(ctx context.Context, s *scene) error {
	d, k := s.driver.(Recoverer), s.driver.(Killer)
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
	if err := k.Kill(ctx, lost...); err != nil {
		return err
	}
	s.undo(func(ctx context.Context) error { return d.Replace(ctx, lost...) })
	for _, node := range survivors {
		if err := k.Stop(ctx, node); err != nil {
			return err
		}
	}
	if err := d.Recover(ctx, survivors...); err != nil {
		return err
	}
	if err := k.Start(ctx, survivors...); err != nil {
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
		s.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		lost, survivors = nodes[:len(nodes)/2+1], nodes[len(nodes)/2+1:]
		survives := func(c client.Member) bool { return slices.Contains(survivors, c.Node) }
		dies := func(p client.Partition) bool { return len(p.InSync) > 0 && !slices.ContainsFunc(p.InSync, survives) }
		if !slices.ContainsFunc(s.status.Partitions, dies) {
			return lost, survivors
		}
	}
	return nil, nil
}
