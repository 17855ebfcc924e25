//go:build amd64 || arm64

package e2e

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/measure/load"
	"github.com/skshohagmiah/clusterkit/internal/measure/target"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

var overloadFor = flag.Duration("overload", 30*time.Second, "how long TestEqualOverloadFigures overloads all nodes in each way")

// overload is a load for which no node is to blame.
type overload struct {
	cluster *localcluster.Cluster
	store   target.Target
	config  load.Config
	// meanwhile is called again and again during the load.
	meanwhile func(context.Context) error
}

// newOverload returns a load of 64 clients that write as fast as they can.
func newOverload(t *testing.T, ctx context.Context, c *localcluster.Cluster, store target.Target) overload {
	t.Helper()
	must(t, "wait", c.WaitEven(ctx))
	config := load.Defaults()
	config.Mix.Shares = map[load.Operation]float64{load.Update: 1}
	config.Clients = 64
	config.ValueSize = load.Fixed(100)
	idle := func(ctx context.Context) error { return sleep.For(ctx, time.Second) }
	return overload{cluster: c, store: store, config: config, meanwhile: idle}
}

func newKVOverload(t *testing.T, ctx context.Context, nodes int) overload {
	c := harness.StartCluster(t, ctx, nodes)
	return newOverload(t, ctx, c, storeOf(t, c))
}

func busyProcessors(t *testing.T, ctx context.Context) overload {
	o := newKVOverload(t, ctx, 3)
	keepBusy(t)
	return o
}

func busyProcessorsWithDB(t *testing.T, ctx context.Context) overload {
	c := startBoltcaches(t, ctx)
	o := newOverload(t, ctx, c, openCache(t, c.Endpoints()))
	o.config.Mix = load.Even // the DB also times its reads
	keepBusy(t)
	return o
}

func equallySlowDisks(t *testing.T, ctx context.Context) overload {
	d := newDelayable(t, ctx, 3).start()
	o := newOverload(t, ctx, d.Cluster, storeOf(t, d.Cluster))
	for _, disk := range d.disks {
		disk.Set(*diskDelay)
	}
	return o
}

func hotKey(nodes, valueBytes int) func(*testing.T, context.Context) overload {
	return func(t *testing.T, ctx context.Context) overload {
		o := newKVOverload(t, ctx, nodes)
		o.config.Keys = 1
		o.config.ValueSize = load.Fixed(valueBytes)
		return o
	}
}

func repeatedBackups(t *testing.T, ctx context.Context) overload {
	o := newKVOverload(t, ctx, 3)
	setBlobs(t, ctx, harness.ClientOf(t, o.cluster, 0), 64<<20/blobBytes)
	dir := filepath.Join(t.TempDir(), "backup")
	o.meanwhile = func(ctx context.Context) error {
		harness.Ctl(t, ctx, o.cluster, "backup", dir)
		return os.RemoveAll(dir)
	}
	return o
}

func clientsOnOneNode(t *testing.T, ctx context.Context) overload {
	c := harness.StartCluster(t, ctx, 3)
	return newOverload(t, ctx, c, openHTTP(t, c.Endpoints()[:1]))
}

// run runs the load for the time of the flag -overload.
func (o overload) run(ctx context.Context) (*load.Result, error) {
	return load.During(ctx, o.config, o.store, func(ctx context.Context) error {
		for began := time.Now(); time.Since(began) < *overloadFor; {
			if err := o.meanwhile(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

// settledVersions returns the versions of the partitions once they have lasted for a second. On a busy
// machine, a node can report a balanced cluster before it has seen the last plan.
func settledVersions(t *testing.T, ctx context.Context, c *localcluster.Cluster) []uint64 {
	for {
		versions := partitionVersions(t, ctx, c)
		must(t, "wait", sleep.For(ctx, time.Second))
		if slices.Equal(versions, partitionVersions(t, ctx, c)) {
			return versions
		}
	}
}

// TestEqualOverloadFigures overloads a healthy cluster. No node may count as degraded, and no role may change.
func TestEqualOverloadFigures(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use -figures")
	}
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
			ctx := harness.Within(t, *overloadFor+3*time.Minute)
			o := tc.start(t, ctx)
			before := settledVersions(t, ctx, o.cluster)
			r, err := o.run(ctx)
			must(t, "load", err)
			t.Logf("%.0f operations a second for %v; %d failed", r.Rate(r.All.OK), *overloadFor, r.All.Failed+r.All.Unknown)
			if r.Verdict() != load.Passed {
				t.Error(r.Finding())
			}
			for _, v := range loggedVerdicts(t, o.cluster) {
				t.Errorf("false alarm on %s", v.line)
			}
			if after := partitionVersions(t, ctx, o.cluster); !slices.Equal(before, after) {
				t.Errorf("roles have changed: the versions of the partitions were %v, and are %v", before, after)
			}
		})
	}
}
