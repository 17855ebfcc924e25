package e2e

import (
	"context"
	"encoding/json"
	"flag"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/measure/load"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/suites/harness"
)

var figures = flag.Bool("figures", false, "run TestForegroundDuringCopies, which only measures")

const (
	// figureBlobs is the number of blobs. They take 128 MiB, of which a fourth
	// node receives 96.
	figureBlobs = 2 << 10
	// figureRate is the number of operations per second. Half of them are writes.
	figureRate = 400
	// figureTime is the duration of the measurements before and after the copies.
	figureTime = 10 * time.Second
	// bounded is a rate limit at which the copies take more than ten seconds.
	bounded = 4 << 20
)

// TestForegroundDuringCopies adds a fourth node and measures the latency of
// requests while partitions are copied to it, with a rate limit and without one.
// It also measures while the old copies are deleted.
//
//suite:migration-bench
func TestForegroundDuringCopies(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use make migration-bench")
	}
	for _, way := range []struct {
		name           string
		bytesPerSecond int
		clean          bool
	}{
		{"4 MiB per second", bounded, false},
		{"no bound", 0, true},
	} {
		t.Run(way.name, func(t *testing.T) {
			ctx := harness.Within(t, 4*time.Minute)
			c := harness.StartCluster(t, ctx, 3, littleLog)
			setBlobs(t, ctx, harness.ClientOf(t, c, 0), figureBlobs)
			throttle(t, ctx, c, way.bytesPerSecond)
			balanced(t, ctx, c)
			wait := func(context.Context) error {
				select {
				case <-ctx.Done():
				case <-time.After(figureTime):
				}
				return ctx.Err()
			}
			before := foreground(t, ctx, c, wait)
			show := func(when string, r *load.Result) {
				s, base := r.All.Latencies.Summary(), before.All.Latencies.Summary()
				t.Logf("%-8s p50 %8v (x %.2f), p99 %8v (x %.2f), %d operations in %v, no write to some part of the keys succeeded for %v at most", when, s.P50, float64(s.P50)/float64(base.P50),
					s.P99, float64(s.P99)/float64(base.P99), r.All.OK, r.Measured.Round(time.Millisecond), r.Unavailable().Round(time.Millisecond))
			}
			show("before", before)
			i, err := c.Add()
			must(t, "add a node", err)
			w := startWatcher(ctx, c, i)
			show("during", foreground(t, ctx, c, func(context.Context) error {
				must(t, "start", c.Restart(ctx, i))
				must(t, "wait", c.WaitInSync(ctx))
				balanced(t, ctx, c)
				return nil
			}))
			w.stop()
			w.show(t)
			show("after", foreground(t, ctx, c, wait))
			if way.clean {
				show("cleaning", foreground(t, ctx, c, func(context.Context) error { awaitDeletion(t, ctx, c, i); return nil }))
			}
		})
	}
}

// awaitDeletion waits until all nodes but one have deleted their old copies.
func awaitDeletion(t *testing.T, ctx context.Context, c *localcluster.Cluster, but int) {
	t.Helper()
	for i, n := range c.Nodes() {
		await.True(t, n.ID+" has deleted its old copies", func() bool {
			return i == but ||
				counted(t, ctx, n, "kvstore_migration_garbage_deleted_keys_total") > 0 && counted(t, ctx, n, "kvstore_migration_garbage_copies") == 0
		})
	}
}

// foreground measures the latency of requests while do runs.
func foreground(t *testing.T, ctx context.Context, c *localcluster.Cluster, do func(context.Context) error) *load.Result {
	t.Helper()
	cfg := load.Defaults()
	cfg.Rate, cfg.Clients, cfg.Warmup = figureRate, 64, time.Second
	r, err := load.During(ctx, cfg, storeOf(t, c), do)
	must(t, "load", err)
	if r.Verdict() != load.Passed {
		t.Error(r.Finding())
	}
	return r
}

// watcher samples the copies that one node receives, until it is stopped.
type watcher struct {
	end     context.CancelFunc
	wg      sync.WaitGroup
	samples []sample
}

type sample struct {
	at      time.Time
	bytes   float64
	copying bool
}

func startWatcher(ctx context.Context, c *localcluster.Cluster, i int) *watcher {
	ctx, end := context.WithCancel(ctx)
	w := &watcher{end: end}
	w.wg.Go(func() {
		for ticker := time.NewTicker(100 * time.Millisecond); ; {
			select {
			case <-ctx.Done():
				ticker.Stop()
				return
			case <-ticker.C:
			}
			w.look(ctx, c.Nodes()[i])
		}
	})
	return w
}

func (w *watcher) look(ctx context.Context, n *localcluster.Node) {
	if !n.Running() {
		return
	}
	var now api.Migrations
	body, err := get(ctx, "http://"+n.HTTPAddr+api.PathMigrations)
	if err != nil || json.Unmarshal(body, &now) != nil {
		return // the node has just been started
	}
	bytes, err := sumOf(ctx, n, `kvstore_migration_bytes_total{direction="in"}`)
	if err != nil {
		return
	}
	s := sample{at: time.Now(), bytes: bytes}
	for _, m := range now.Migrations {
		s.copying = s.copying || m.Phase == "copying snapshot"
	}
	w.samples = append(w.samples, s)
}

func (w *watcher) stop() {
	w.end()
	w.wg.Wait()
}

// show prints the average rate of the copies, and the rate in the first ten
// seconds if they took that long.
func (w *watcher) show(t *testing.T) {
	first, last := -1, -1
	for i, s := range w.samples {
		if s.copying && first < 0 {
			first = i
		}
		if s.copying {
			last = i
		}
	}
	if first < 0 || first == last {
		t.Logf("fewer than two of %d samples show a copy", len(w.samples))
		return
	}
	rate := func(from, to sample) float64 { return (to.bytes - from.bytes) / to.at.Sub(from.at).Seconds() }
	a, b := w.samples[first], w.samples[last]
	t.Logf("copies took %.1f MB in %.2f s: %.2f MiB/s", (b.bytes-a.bytes)/1e6, b.at.Sub(a.at).Seconds(), rate(a, b)/(1<<20))
	for i, s := range w.samples[first:last] {
		if s.at.Sub(a.at) >= 10*time.Second {
			t.Logf("in the first ten seconds %.4f MiB/s", rate(a, w.samples[first+i])/(1<<20))
			break
		}
	}
}
