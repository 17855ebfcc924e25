//go:build bench

package bench

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// This file has the two kinds of load. A checked load also verifies each value that it reads, and
// reads all keys back. The other kind costs less CPU time, and is for measuring throughput.

// checkedLoad returns a load of 64 clients that read and write equally often. A rate of 0 is unlimited.
func checkedLoad(rate float64) workload.Config {
	config := workload.Defaults()
	config.Rate = rate
	config.Clients = 64
	return config
}

// underCheckedLoad runs a load during a disturbance. It fails the benchmark if a write is lost.
func underCheckedLoad(t *testing.T, ctx context.Context, config workload.Config, store target.Target, disturb func()) *workload.Result {
	t.Helper()
	result, err := workload.During(ctx, config, store, func(context.Context) error {
		disturb()
		return nil
	})
	must(t, "load", err)
	if result.Verdict() != workload.Passed {
		t.Error(result.Finding())
	}
	return result
}

// setters returns clients that share kv, and write values of 256 bytes to random keys.
func setters(t *testing.T, kv *client.Client, clients, keys int) []timing.Client {
	value := make([]byte, 256)
	// The client has a timeout. A context that can end would make all clients contend for its lock.
	ctx := context.WithoutCancel(t.Context())
	return timing.Clients(clients, func() error {
		_, err := kv.Set(ctx, fmt.Sprintf("simple/profile/%08d", rand.N(keys)), value)
		return err
	})
}

// measureFor runs a load for a time. No request may fail.
func measureFor(t *testing.T, l timing.Load, warmUp, d time.Duration) timing.Result {
	t.Helper()
	result, err := l.For(t.Context(), warmUp, d)
	must(t, "load", cmp.Or(err, result.FirstError))
	return result
}

// measureDuring runs a load during a disturbance. No request may fail.
func measureDuring(t *testing.T, l timing.Load, disturb func()) timing.Result {
	t.Helper()
	result, err := l.During(t.Context(), disturb)
	must(t, "load", cmp.Or(err, result.FirstError))
	return result
}

// pidsOf returns the process IDs of the nodes.
func pidsOf(c *localcluster.Cluster) (pids []int) {
	for _, n := range c.Nodes() {
		pids = append(pids, n.PID())
	}
	return pids
}

// coresDuring returns the number of cores that all nodes together use during a step.
func coresDuring(t *testing.T, c *localcluster.Cluster, step func()) float64 {
	t.Helper()
	idle := measureDuring(t, timing.Load{Servers: pidsOf(c)}, step)
	return idle.ServerCPU / idle.Elapsed.Seconds()
}
