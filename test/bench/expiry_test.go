//go:build bench

package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// TestExpiryDelay measures how late a watch reports expiries among a million keys, after several disturbances.
func TestExpiryDelay(t *testing.T) {
	ctx := harness.Within(t, testTimeout)
	fill := func(c *client.Client) {
		setMillion(t, ctx, c, "key/", func() time.Duration { return time.Duration(rand.N(2)) * (time.Hour + rand.N(time.Hour)) })
	}
	disturb(t, ctx, fill, func(r *registry, name string, change func()) {
		r.register(ctx, name, time.Second, 4*time.Second)
		change()
		r.register(ctx, name+", later", 100*time.Millisecond, time.Second)
		record(t, "longest delay of an expiry after "+name, r.await().Seconds(), "s")
	})
}

// TestExpiryWave lets a million keys expire at once.
func TestExpiryWave(t *testing.T) {
	ctx, c := startBalanced(t, 3)
	kv := harness.ClientOf(t, c, 0)
	wave := time.Now().Add(30 * time.Second)
	setMillion(t, ctx, kv, "wave/", func() time.Duration { return max(time.Until(wave), time.Millisecond) })
	if time.Until(wave) < 4*time.Second {
		t.Fatal("the machine is too slow to write the keys before they expire")
	}
	var deleted atomic.Int64
	harness.Watch(t, ctx, kv, "wave/", func(client.Change) { deleted.Add(1) })
	r := newRegistry(t, ctx, kv)
	r.register(ctx, "wave", time.Until(wave), time.Until(wave)+8*time.Second)

	config := checkedLoad(400)
	config.Warmup = time.Second
	latencyDuring := func(step func()) timing.Summary {
		return underCheckedLoad(t, ctx, config, harness.TargetOf(t, c), step).All.Latencies.Summary()
	}
	before := latencyDuring(func() { pause(t, ctx, time.Until(wave)) })
	during := latencyDuring(func() {
		record(t, "longest delay of another expiry during the wave", r.await().Seconds(), "s")
		await.True(t, "the wave is deleted", func() bool { return deleted.Load() == million })
		record(t, "time to report a million expiries", time.Since(wave).Seconds(), "s")
	})
	compare(t, "p50 during the wave", millis(during.P50), "ms", "before", millis(before.P50))
	compare(t, "p99 during the wave", millis(during.P99), "ms", "before", millis(before.P99))
}

// setMillion writes a million keys in batches. ttl returns the TTL of each.
func setMillion(t *testing.T, ctx context.Context, c *client.Client, prefix string, ttl func() time.Duration) {
	const batch = 500
	must(t, "set", timing.Each(ctx, 8, million/batch, func(ctx context.Context, _, b int) error {
		commands := make([]api.Command, batch)
		for i := range commands {
			commands[i] = api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "%s{%d}%d", prefix, b, i), Value: []byte("value"), TTL: ttl().Milliseconds()}
		}
		_, err := c.Batch(ctx, commands...)
		return err
	}))
}

// registry registers services, and notes when a watch hears of their expiry.
type registry struct {
	t      *testing.T
	client *client.Client
	stop   func()

	mu    sync.Mutex
	heard map[string]time.Time
	// due has the earliest possible expiry of each service.
	due map[string]time.Time
}

func newRegistry(t *testing.T, ctx context.Context, c *client.Client) *registry {
	r := &registry{t: t, client: c, heard: map[string]time.Time{}, due: map[string]time.Time{}}
	r.stop = harness.Watch(t, ctx, c, "service/", func(change client.Change) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if change.Deleted {
			r.heard[change.Key] = time.Now()
		}
	})
	return r
}

// register registers services that expire one after the other between two times from now.
func (r *registry) register(ctx context.Context, name string, from, to time.Duration) {
	r.t.Helper()
	const services = 32
	for i := range time.Duration(services) {
		key, ttl := fmt.Sprintf("service/%s/%d", name, i), from+(to-from)*i/services
		r.due[key] = time.Now().Add(ttl)
		_, err := r.client.SetWith(ctx, key, []byte("address"), client.SetOptions{TTL: ttl})
		must(r.t, "register", err)
	}
}

// await waits for all expiries. It returns the longest delay after an expiry, or after the
// call if that is later. No client reads the keys.
func (r *registry) await() (longest time.Duration) {
	r.t.Helper()
	began := time.Now()
	for key, due := range r.due {
		await.True(r.t, "the watch hears that "+key+" has expired", func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			at, ok := r.heard[key]
			longest = max(longest, min(at.Sub(due), at.Sub(began)))
			return ok
		})
	}
	clear(r.due)
	return longest.Round(time.Millisecond)
}

// disturb starts a cluster, and changes in several ways which node deletes a key. Each time,
// check gets a new registry and makes the change.
func disturb(t *testing.T, ctx context.Context, fill func(*client.Client), check func(r *registry, name string, change func())) {
	settings := filepath.Join(t.TempDir(), "settings")
	must(t, "settings", os.WriteFile(settings, nil, 0o600))
	c := harness.StartCluster(t, ctx, 3, "CONFIG_FILE="+settings)
	cl := harness.ClientOf(t, c, 0)
	fill(cl)
	try := func(name string, change func()) {
		r := newRegistry(t, ctx, cl)
		defer r.stop()
		defer listenMany(t, ctx, c, 6, func(i int) string { return fmt.Sprintf("service/other/%d/", i) }, func(change client.Change) {
			t.Errorf("a watch of another prefix reports %s", change.Key)
		})()
		check(r, name, change)
	}
	restart := func() {
		must(t, "stop", c.StopAll(ctx))
		for i := range c.Nodes() {
			must(t, "restart", c.Restart(ctx, i))
		}
		must(t, "wait", c.WaitReady(ctx))
	}
	try("nothing", func() {})
	try("a failover", func() { must(t, "kill", c.Kill9(ctx, 1)) })
	try("the return of a node", func() { must(t, "restart", c.Restart(ctx, 1)) })
	try("a restart of all nodes", restart)
	must(t, "settings", os.WriteFile(settings, []byte("LOG_RETAIN_BYTES=1"), 0o600))
	restart() // so the next node copies snapshots
	try("copies and hand-overs to a new node", func() {
		i, err := c.Add()
		must(t, "add a node", err)
		must(t, "start", c.Restart(ctx, i))
		must(t, "wait", c.WaitInSync(ctx))
		harness.WaitBalanced(t, ctx, c)
	})
}
