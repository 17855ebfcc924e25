package e2e

import (
	"context"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

var busyFor = flag.Duration("busy", 4*time.Second, "how long TestNoFalseFailover keeps the machine busy")

// roles returns the state that a failover changes: the sessions of the nodes,
// and the primary and the epoch of each partition.
func roles(s *client.Status) map[string]string {
	out := make(map[string]string)
	for _, n := range s.Nodes {
		out[n.ID] = fmt.Sprintf("alive %t, incarnation %d", n.Alive, n.Incarnation)
	}
	for _, p := range s.Partitions {
		out[p.ID] = fmt.Sprintf("epoch %d, primary %s", p.Epoch, p.Primary)
	}
	return out
}

// raftTerm returns the Raft term of the control plane. Each election starts a
// new one.
func raftTerm(t *testing.T, ctx context.Context, c *localcluster.Cluster) uint64 {
	t.Helper()
	var stats struct {
		Term uint64 `json:"term"`
	}
	decode(t, harness.Request(t, ctx, "GET", "http://"+c.Endpoints()[0]+"/consensus/stats", nil), &stats)
	if stats.Term == 0 {
		t.Fatal("the control plane has no term")
	}
	return stats.Term
}

// TestNoFalseFailover keeps every processor busy while clients write. No node
// may be declared dead.
func TestNoFalseFailover(t *testing.T) {
	need.Time(t)
	ctx := harness.Within(t, *busyFor+3*time.Minute)
	c := harness.StartCluster(t, ctx, 3)
	must(t, "wait", c.WaitBalanced(ctx))
	before, err := c.Status(ctx)
	must(t, "status", err)
	term := raftTerm(t, ctx, c)
	harness.KeepBusy(t)
	p := new(progress)
	result, err := workload.During(ctx, writers(), p.over(harness.TargetOf(t, c)), func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(*busyFor):
			return nil
		}
	})
	must(t, "load", err)
	mustPass(t, result)
	after, err := c.Status(ctx)
	must(t, "status", err)
	now := roles(after)
	for name, was := range roles(before) {
		if now[name] != was {
			t.Errorf("%s: was %s, is %s", name, was, now[name])
		}
	}
	t.Logf("busy for %v: the control plane began %d terms", *busyFor, raftTerm(t, ctx, c)-term)
}
