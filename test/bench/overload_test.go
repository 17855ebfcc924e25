//go:build bench

package bench

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// overload is a load for which no node is to blame.
type overload struct {
	cluster *localcluster.Cluster
	store   target.Target
	config  workload.Config
	// meanwhile is called again and again during the load.
	meanwhile func()
}

// newOverload returns a load of 64 clients that write as fast as they can.
func newOverload(t *testing.T, ctx context.Context, c *localcluster.Cluster, store target.Target) overload {
	t.Helper()
	must(t, "wait", c.WaitEven(ctx))
	config := checkedLoad(0)
	config.Mix.Shares = map[workload.Operation]float64{workload.Update: 1}
	config.ValueSize = workload.Fixed(100)
	idle := func() { pause(t, ctx, time.Second) }
	return overload{cluster: c, store: store, config: config, meanwhile: idle}
}

func newKVOverload(t *testing.T, ctx context.Context, nodes int) overload {
	c := harness.StartCluster(t, ctx, nodes)
	return newOverload(t, ctx, c, harness.TargetOf(t, c))
}

func busyProcessors(t *testing.T, ctx context.Context) overload {
	o := newKVOverload(t, ctx, 3)
	harness.KeepBusy(t)
	return o
}

func busyProcessorsWithDB(t *testing.T, ctx context.Context) overload {
	c := startBoltcaches(t, ctx)
	o := newOverload(t, ctx, c, openCache(t, c.Endpoints()))
	o.config.Mix = workload.Even // the DB also times its reads
	harness.KeepBusy(t)
	return o
}

func equallySlowDisks(t *testing.T, ctx context.Context) overload {
	c := startSlowDisks(t, ctx)
	o := newOverload(t, ctx, c, harness.TargetOf(t, c))
	for _, n := range c.Nodes() {
		n.Delayer.Set(*diskDelay)
	}
	return o
}

func hotKey(nodes, valueBytes int) func(*testing.T, context.Context) overload {
	return func(t *testing.T, ctx context.Context) overload {
		o := newKVOverload(t, ctx, nodes)
		o.config.Keys = 1
		o.config.ValueSize = workload.Fixed(valueBytes)
		return o
	}
}

func repeatedBackups(t *testing.T, ctx context.Context) overload {
	o := newKVOverload(t, ctx, 3)
	data := harness.Dataset{Keys: 1024, ValueBytes: 64 << 10}
	data.Write(t, ctx, harness.ClientOf(t, o.cluster, 0), 16, 0, data.Keys)
	dir := filepath.Join(t.TempDir(), "backup")
	o.meanwhile = func() {
		harness.Ctl(t, ctx, o.cluster, "backup", dir)
		must(t, "remove the backup", os.RemoveAll(dir))
	}
	return o
}

func clientsOnOneNode(t *testing.T, ctx context.Context) overload {
	c := harness.StartCluster(t, ctx, 3)
	return newOverload(t, ctx, c, openHTTP(t, c.Endpoints()[:1]))
}

// settledVersions returns the versions of the partitions once they have lasted for a second. On a busy
// machine, a node can report a balanced cluster before it has seen the last plan.
func settledVersions(t *testing.T, ctx context.Context, c *localcluster.Cluster) []uint64 {
	for {
		versions := harness.PartitionVersions(t, ctx, c)
		must(t, "wait", sleep.For(ctx, time.Second))
		if slices.Equal(versions, harness.PartitionVersions(t, ctx, c)) {
			return versions
		}
	}
}

// TestEqualOverload overloads a healthy cluster. No node may count as degraded, and no role may change.
func TestEqualOverload(t *testing.T) {
	cases := []struct {
		name  string
		start func(*testing.T, context.Context) overload
	}{
		{"processors", busyProcessors},
		{"processors with NewDB", busyProcessorsWithDB},
		{"disks", equallySlowDisks},
		{"small hot key on 3 nodes", hotKey(3, 100)},
		{"small hot key on 5 nodes", hotKey(5, 100)},
		{"large hot key on 3 nodes", hotKey(3, 256<<10)},
		{"large hot key on 5 nodes", hotKey(5, 256<<10)},
		{"backups", repeatedBackups},
		{"clients on one node", clientsOnOneNode},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			ctx := harness.Within(t, testTimeout)
			o := tc.start(t, ctx)
			before := settledVersions(t, ctx, o.cluster)
			r := underCheckedLoad(t, ctx, o.config, o.store, func() {
				for began := time.Now(); time.Since(began) < duration(30*time.Second); {
					o.meanwhile()
				}
			})
			record(t, "overload of "+tc.name+": throughput", r.Rate(r.All.OK), "requests/s")
			record(t, "overload of "+tc.name+": errors", float64(r.All.Failed+r.All.Unknown), "")
			for _, v := range harness.LoggedVerdicts(t, o.cluster) {
				t.Errorf("false alarm on %s", v.Line)
			}
			if after := harness.PartitionVersions(t, ctx, o.cluster); !slices.Equal(before, after) {
				t.Errorf("roles have changed: the versions of the partitions were %v, and are %v", before, after)
			}
		})
	}
}
