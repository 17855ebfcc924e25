package e2e

import (
	"context"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/load"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
)

// ctl runs kvctl and returns its output.
func ctl(t *testing.T, ctx context.Context, c *localcluster.Cluster, args ...string) string {
	t.Helper()
	args = append(args, "--endpoints", strings.Join(c.Endpoints(), ","), "--timeout", "2m")
	out, err := exec.CommandContext(ctx, kvctl, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("kvctl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// underLoad runs do while clients write. It fails the test if a write is lost
// or executed twice, or if a request fails despite retries.
func underLoad(t *testing.T, ctx context.Context, c *localcluster.Cluster, do func()) {
	t.Helper()
	n := startCounting(t, ctx, c)
	p := new(progress)
	result, err := load.During(ctx, writers(), p.over(storeOf(t, c)), func(ctx context.Context) error {
		if err := p.wait(ctx, each); err != nil {
			return err
		}
		do()
		return p.wait(ctx, each)
	})
	n.finish(ctx)
	must(t, "load", err)
	mustPass(t, result)
}

// balanced waits until all copies and primaries are on their planned nodes.
func balanced(t *testing.T, ctx context.Context, c *localcluster.Cluster) {
	t.Helper()
	ctl(t, ctx, c, "cluster", "wait", "--for", "balanced")
	ctl(t, ctx, c, "cluster", "wait", "--for", "healthy")
}

// copiesOf returns the partitions on each node.
func copiesOf(s *client.Status) map[string][]string {
	copies := make(map[string][]string)
	for _, n := range s.Nodes {
		copies[n.ID] = nil
	}
	for _, p := range s.Partitions {
		for _, m := range p.Members {
			copies[m.Node] = append(copies[m.Node], p.ID)
		}
	}
	return copies
}

// leastMoves returns the minimum number of copies that lead from the number of
// partitions per node before to the number after.
func leastMoves(before, after map[string][]string) int {
	moves := 0
	for node, copies := range after {
		moves += max(0, len(copies)-len(before[node]))
	}
	return moves
}

// change calls do, which changes the placement, and waits until all copies are
// in place. It fails the test if more copies were made than necessary.
func change(t *testing.T, ctx context.Context, c *localcluster.Cluster, do func()) {
	t.Helper()
	balanced(t, ctx, c)
	before, err := c.Status(ctx)
	must(t, "status", err)
	do()
	balanced(t, ctx, c)
	after, err := c.Status(ctx)
	must(t, "status", err)
	was, is := copiesOf(before), copiesOf(after)
	made := 0
	for node, copies := range is {
		for _, p := range copies {
			if !slices.Contains(was[node], p) {
				made++
			}
		}
	}
	if least := leastMoves(was, is); made != least {
		t.Errorf("%d copies were made, and %d are necessary", made, least)
	}
	t.Logf("%d copies were made: %v", made, counts(is))
}

func counts(copies map[string][]string) map[string]int {
	out := make(map[string]int)
	for node, of := range copies {
		out[node] = len(of)
	}
	return out
}

// mustBeLevel checks that the numbers of copies per node differ by at most one,
// and the same for primaries.
func mustBeLevel(t *testing.T, ctx context.Context, c *localcluster.Cluster) {
	t.Helper()
	s, err := c.Status(ctx)
	must(t, "status", err)
	primaries := make(map[string]int)
	for _, n := range s.Nodes {
		primaries[n.ID] = 0
	}
	for _, p := range s.Partitions {
		primaries[p.Primary]++
	}
	for what, held := range map[string]map[string]int{"copies": counts(copiesOf(s)), "primaries": primaries} {
		all := slices.Collect(maps.Values(held))
		if slices.Max(all)-slices.Min(all) > 1 {
			t.Errorf("%s are not distributed evenly: %v", what, held)
		}
	}
}

// join adds a node to the cluster.
func join(t *testing.T, ctx context.Context, c *localcluster.Cluster) int {
	t.Helper()
	i, err := c.Add()
	must(t, "add a node", err)
	must(t, "start", c.Restart(ctx, i))
	must(t, "wait", c.WaitReady(ctx))
	return i
}

// TestGrowAndShrink grows a cluster from three nodes to five, and shrinks it
// again.
func TestGrowAndShrink(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 6*time.Minute)
	c := startCluster(t, ctx, 3)
	underLoad(t, ctx, c, func() {
		var joined []int
		for range 2 {
			change(t, ctx, c, func() { joined = append(joined, join(t, ctx, c)) })
			mustBeLevel(t, ctx, c)
		}
		for _, i := range joined {
			change(t, ctx, c, func() {
				ctl(t, ctx, c, "node", "decommission", c.Nodes()[i].ID)
				must(t, "leave", c.Left(ctx, i))
			})
			mustBeLevel(t, ctx, c)
		}
	})
}

// TestDrainTheBusiest drains the node that leads the control plane and has the
// most partitions. Then it ends the drain.
func TestDrainTheBusiest(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 5*time.Minute)
	c := startCluster(t, ctx, 4)
	underLoad(t, ctx, c, func() {
		balanced(t, ctx, c)
		s, err := c.Status(ctx)
		must(t, "status", err)
		busiest := s.Leader
		ctl(t, ctx, c, "node", "weight", busiest, "2")
		balanced(t, ctx, c)
		change(t, ctx, c, func() { ctl(t, ctx, c, "node", "drain", busiest) })
		s, err = c.Status(ctx)
		must(t, "status", err)
		if copies := copiesOf(s)[busiest]; len(copies) != 0 {
			t.Errorf("the drained node still has %v", copies)
		}
		change(t, ctx, c, func() { ctl(t, ctx, c, "node", "undrain", busiest) })
		change(t, ctx, c, func() { ctl(t, ctx, c, "node", "weight", busiest, "1") })
		mustBeLevel(t, ctx, c)
	})
}

// TestRollingRestart restarts one node after another.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 4*time.Minute)
	c := startCluster(t, ctx, 3)
	underLoad(t, ctx, c, func() {
		for i := range c.Nodes() {
			must(t, "stop", c.Stop(ctx, i))
			must(t, "start", c.Restart(ctx, i))
			must(t, "wait", c.WaitInSync(ctx))
		}
		balanced(t, ctx, c)
		mustBeLevel(t, ctx, c)
	})
}
