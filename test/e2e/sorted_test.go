package e2e

import (
	"context"
	"errors"
	"fmt"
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

// setOrdered stores n ordered keys, at most two million.
func setOrdered(t *testing.T, ctx context.Context, cl *client.Client, prefix string, n int, value []byte, ttl time.Duration) {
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

func scanned(t *testing.T, ctx context.Context, cl *client.Client, prefix string, o client.ScanOptions) (keys []string) {
	t.Helper()
	for item, err := range cl.Scan(ctx, prefix, o) {
		must(t, "scan", err)
		keys = append(keys, item.Key)
	}
	return keys
}
