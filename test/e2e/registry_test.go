package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// listen begins a watch, and calls heard for its changes. stop ends it and waits for that.
func listen(t *testing.T, ctx context.Context, c *client.Client, prefix string, heard func(client.Change)) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	begun := make(chan struct{})
	begin := sync.OnceFunc(func() { close(begun) })
	wg.Go(func() {
		defer begin()
		for event, err := range c.Watch(ctx, prefix, "") {
			if err != nil && ctx.Err() == nil {
				t.Errorf("watch %s: %v", prefix, err)
			}
			begin()
			for _, change := range event.Changes {
				heard(change)
			}
		}
	})
	<-begun
	stop = func() {
		cancel()
		wg.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// listenMany begins watches on all nodes in turn.
func listenMany(t *testing.T, ctx context.Context, c *localcluster.Cluster, n int, prefix func(int) string, heard func(client.Change)) (stop func()) {
	t.Helper()
	var clients []*client.Client
	for i := range c.Endpoints() {
		clients = append(clients, harness.ClientOf(t, c, i))
	}
	var stops []func()
	for i := range n {
		stops = append(stops, listen(t, ctx, clients[i%len(clients)], prefix(i), heard))
	}
	return func() {
		for _, stop := range stops {
			stop()
		}
	}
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
	r.stop = listen(t, ctx, c, "service/", func(change client.Change) {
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
func disturb(t *testing.T, ctx context.Context, fill func(*client.Client), check func(r *registry, name string, change func()), env ...string) {
	settings := filepath.Join(t.TempDir(), "settings")
	must(t, "settings", os.WriteFile(settings, nil, 0o600))
	c := harness.StartCluster(t, ctx, 3, append(env, "CONFIG_FILE="+settings)...)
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
	must(t, "settings", os.WriteFile(settings, []byte(littleLog), 0o600))
	restart() // so the next node copies snapshots
	try("copies and hand-overs to a new node", func() {
		i, err := c.Add()
		must(t, "add a node", err)
		must(t, "start", c.Restart(ctx, i))
		must(t, "wait", c.WaitInSync(ctx))
		harness.WaitBalanced(t, ctx, c)
	})
}
