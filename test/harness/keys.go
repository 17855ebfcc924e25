package harness

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// orderedKey returns the i-th of n keys. Its tag spreads neighbours over the partitions, and lets a
// batch write many keys.
func orderedKey(prefix string, i, n int) string {
	return fmt.Sprintf("%s%07d{%d}", prefix, i, i%tagsOf(n))
}

func tagsOf(keys int) int { return min(max(keys/4, 1), 2048) }

// SetOrdered stores n ordered keys, at most two million.
func SetOrdered(t *testing.T, ctx context.Context, cl *client.Client, prefix string, n int, value []byte, ttl time.Duration) {
	t.Helper()
	var writers errgroup.Group
	writers.SetLimit(16)
	for tag := range tagsOf(n) {
		writers.Go(func() error {
			var sets []api.Command
			for i := tag; i < n; i += tagsOf(n) {
				sets = append(sets, api.Command{Op: api.OpSet, Key: []byte(orderedKey(prefix, i, n)), Value: value, TTL: ttl.Milliseconds()})
			}
			for { // the storage of a slow machine can hold writes back for long
				_, err := cl.Batch(ctx, sets...)
				if ctx.Err() != nil || !errors.Is(err, api.ErrUnavailable) && !errors.Is(err, api.ErrOutcomeUnknown) {
					return err
				}
			}
		})
	}
	must(t, "set", writers.Wait())
}

// ScanKeys returns the keys that a scan finds.
func ScanKeys(t *testing.T, ctx context.Context, cl *client.Client, prefix string, o client.ScanOptions) (keys []string) {
	t.Helper()
	for item, err := range cl.Scan(ctx, prefix, o) {
		must(t, "scan", err)
		keys = append(keys, item.Key)
	}
	return keys
}

// Watch begins a watch, and calls heard for its changes. stop ends it and waits for that.
func Watch(t *testing.T, ctx context.Context, c *client.Client, prefix string, heard func(client.Change)) (stop func()) {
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
