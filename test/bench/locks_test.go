//go:build bench

package bench

import (
	"context"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// TestLockThroughput lets three clients on three nodes compete for one lock.
func TestLockThroughput(t *testing.T) {
	ctx, c := startBalanced(t, 3)
	acquired := make([]int, len(c.Nodes()))
	var l timing.Load
	for i := range acquired {
		kv := harness.ClientOf(t, c, i)
		l.Clients = append(l.Clients, func() (int, error) {
			acquired[i]++
			return 1, lockAndUnlock(ctx, kv, "busy")
		})
	}
	record(t, "acquisitions of one lock", measureFor(t, l, 0, duration(5*time.Second)).Rate(), "per second")
	if slices.Min(acquired) < slices.Max(acquired)*9/10 {
		t.Errorf("the clients have acquired the lock unequally often: %v", acquired)
	}
}

func lockAndUnlock(ctx context.Context, kv *client.Client, name string) error {
	lock, err := kv.Lock(ctx, name, 10*time.Second)
	if err != nil {
		return err
	}
	return lock.Unlock(ctx)
}

// TestLockWaiters measures the requests that a thousand waiters cause, while they wait and when they get the lock.
func TestLockWaiters(t *testing.T) {
	const (
		name    = "idle"
		waiters = 1000
	)
	ctx, c := startBalanced(t, 3)
	holder, err := harness.ClientOf(t, c, 0).Lock(ctx, name, time.Hour)
	must(t, "lock", err)
	var waiting errgroup.Group
	for node := range c.Nodes() {
		kv := harness.ClientOf(t, c, node)
		for range (waiters + node) / len(c.Nodes()) {
			waiting.Go(func() error { return lockAndUnlock(ctx, kv, name) })
		}
	}
	await.True(t, "all waiters", func() bool {
		var held api.Lock
		body, err := harness.Get(ctx, "http://"+c.Nodes()[0].HTTPAddr+kvwire.PathLocks+name)
		return err == nil && json.Unmarshal(body, &held) == nil && held.Waiters == waiters
	})

	requests := func() (sum float64) {
		for _, n := range c.Nodes() {
			sum += harness.Metric(t, ctx, n, "kvstore_requests_total")
		}
		return sum
	}
	d := duration(5 * time.Second)
	before := requests()
	pause(t, ctx, d)
	idle := requests()
	record(t, "reads and writes of 1,000 idle waiters", (idle-before)/d.Seconds(), "per second")
	record(t, "time until all of them have had the lock", seconds(func() {
		must(t, "unlock", holder.Unlock(ctx))
		must(t, "wait for the lock", waiting.Wait())
	}), "s")
	record(t, "reads and writes for that", (requests()-idle)/waiters, "per waiter")
}
