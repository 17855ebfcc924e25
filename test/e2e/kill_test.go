package e2e

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// writers returns a load of 16 clients, with 90 % writes. It has a fixed rate, because most tests
// only wait while it runs.
func writers() workload.Config {
	cfg := workload.Defaults()
	cfg.Mix = workload.Mix{Name: workload.Custom, Shares: map[workload.Operation]float64{workload.Read: 10, workload.Update: 90}, Distribution: workload.Uniform}
	cfg.Rate = 400
	cfg.Keys = 400
	cfg.VerifyTimeout = 2 * time.Minute
	return cfg
}

// mustPass prints the result of a load and fails the test if data was lost.
func mustPass(t *testing.T, r *workload.Result) {
	t.Helper()
	must(t, "report", (&workload.Report{Load: r}).WriteText(t.Output()))
	if r.Verdict() != workload.Passed {
		t.Error("acknowledged writes were lost, or could not be read back")
	}
}

// progress counts acknowledged writes.
type progress struct{ acknowledged atomic.Int64 }

// watched is a store whose acknowledged writes are counted.
type watched struct {
	target.Target
	progress *progress
}

func (w watched) Do(ctx context.Context, op target.Op) (target.Result, error) {
	r, err := w.Target.Do(ctx, op)
	if err == nil && op.Kind == target.Set {
		w.progress.acknowledged.Add(1)
	}
	return r, err
}

// over returns the store with its writes counted in p.
func (p *progress) over(store target.Target) target.Target { return watched{store, p} }

// wait waits until n more writes have been acknowledged.
func (p *progress) wait(ctx context.Context, n int64) error {
	goal := p.acknowledged.Load() + n
	return await.Poll(await.Timeout, func() error {
		if missing := goal - p.acknowledged.Load(); missing > 0 {
			return fmt.Errorf("waiting for %d more writes", missing)
		}
		return ctx.Err()
	})
}

// each is the number of writes that must succeed between two faults.
const each = 200

var kills = flag.Int("kills", 5, "number of primaries that TestPrimaryKilled kills")

func TestPrimaryKilled(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		*kills = 1
	}
	ctx := harness.Within(t, 2*time.Minute+time.Duration(*kills)*time.Minute)
	c := harness.StartCluster(t, ctx, 3)
	p := new(progress)
	failovers := make(map[bool][]time.Duration)
	result, err := workload.During(ctx, writers(), p.over(harness.TargetOf(t, c)), func(ctx context.Context) error {
		for i := range *kills {
			leads := i%2 == 1
			failover, err := killPrimary(ctx, t, c, p, leads)
			if err != nil {
				return err
			}
			failovers[leads] = append(failovers[leads], failover)
		}
		return nil
	})
	must(t, "load", err)
	mustPass(t, result)
	t.Logf("three kvnode processes under load, %d killed with kill -9: %d writes were acknowledged; %s",
		*kills, result.Writes.OK, result.Finding())
	for leads, took := range failovers {
		slices.Sort(took)
		n := len(took)
		t.Logf("%d failovers of a node that led the control plane (%t): p50 %v, p99 %v", n, leads, took[n/2], took[(n*99+99)/100-1])
	}
}

// killPrimary kills the primary of a partition under load, and restarts the
// node after the failover. leads selects whether that node also leads the
// control plane. The result is the time until every partition had a living
// primary again.
func killPrimary(ctx context.Context, t *testing.T, c *localcluster.Cluster, progress *progress, leads bool) (time.Duration, error) {
	if err := progress.wait(ctx, each); err != nil {
		return 0, err
	}
	status, err := c.Status(ctx)
	if err != nil {
		return 0, err
	}
	status.Partitions = slices.DeleteFunc(status.Partitions, func(p client.Partition) bool { return (p.Primary == status.Leader) != leads })
	if len(status.Partitions) == 0 {
		return 0, fmt.Errorf("no such node is the primary of a partition: the control plane is led by %q", status.Leader)
	}
	victim, _, err := c.Busiest(status)
	if err != nil {
		return 0, err
	}
	if err := c.Kill9(ctx, victim); err != nil {
		return 0, err
	}
	killed := time.Now()
	if err := c.WaitReady(ctx); err != nil {
		return 0, err
	}
	failover := time.Since(killed).Round(time.Millisecond)
	t.Logf("%s was killed; failover took %v (it led the control plane: %t)", c.Nodes()[victim].ID, failover, leads)
	if err := progress.wait(ctx, each); err != nil {
		return 0, err
	}
	if err := c.Restart(ctx, victim); err != nil {
		return 0, err
	}
	return failover, c.WaitInSync(ctx)
}

// All nodes lose power under load, first right after the cluster was created,
// and then later.
func TestAllKilledAtOnce(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 5*time.Minute)
	c := harness.StartCluster(t, ctx, 3)
	cl := harness.ClientOf(t, c, 0)
	_, err := cl.Set(ctx, "before", []byte("the power cut"))
	must(t, "set", err)
	p, busy := new(progress), writers()
	busy.Rate = 2000 // so that each kill meets writes in flight
	result, err := workload.During(ctx, busy, p.over(harness.TargetOf(t, c)), func(ctx context.Context) error {
		for _, writes := range []int64{0, 2 * each, 2 * each} {
			if err := p.wait(ctx, writes); err != nil {
				return err
			}
			if err := c.KillAll(ctx); err != nil {
				return err
			}
			for i := range c.Nodes() {
				if err := c.Restart(ctx, i); err != nil {
					return err
				}
			}
			if err := c.WaitInSync(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	must(t, "load", err)
	mustPass(t, result)
	got, err := cl.Get(ctx, "before")
	if err != nil || string(got.Data) != "the power cut" {
		t.Errorf("get: %q, %v", got.Data, err)
	}
}
