//go:build compat

package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

// The limits of release 0.3.0 hold on every node until the last one is upgraded.
func TestCompatLargeRequests(t *testing.T) {
	eachRelease(t, protocol.Collections, func(t *testing.T, r release.Release) {
		if r.Protocol >= protocol.LargeRequests {
			t.Skip("the release has large requests")
		}
		m := startMixed(t, r)
		keys := []string{keyInPartition(0, "large"), keyInPartition(1, "large"), keyInPartition(2, "large")}
		// requests are too large in different ways: one value, one partition, and several partitions.
		requests := func(node int) (errs []error) {
			cl := m.redisOn(node)
			inOne := func(key string) error {
				_, err := cl.TxPipelined(m.ctx, func(p redis.Pipeliner) error {
					for i := range 3 {
						p.SetRange(m.ctx, fmt.Sprintf("{%s}%d", key, i), 999_999, "x")
					}
					return nil
				})
				return err
			}
			for _, key := range keys {
				errs = append(errs, cl.Set(m.ctx, key, strings.Repeat("v", 1<<20), 0).Err(), inOne(key))
			}
			megabyte := strings.Repeat("v", 1_000_000)
			return append(errs, cl.MSet(m.ctx, keys[0], megabyte, keys[1], megabyte, keys[2], megabyte).Err())
		}

		m.restart(0, syscall.SIGTERM, true)
		m.restart(1, syscall.SIGTERM, true)
		for _, node := range allNodes {
			for i, err := range requests(node) {
				if err == nil || !strings.HasPrefix(err.Error(), "LIMIT") {
					t.Errorf("request %d on node %d during the upgrade: %v", i, node, err)
				}
			}
		}
		if stored := m.redisOn(0).DBSize(m.ctx).Val(); stored != 0 {
			t.Errorf("the refused requests have written %d keys", stored)
		}

		m.restart(2, syscall.SIGTERM, true)
		for _, node := range allNodes {
			await.True(t, "the node to know of the upgrade", func() bool { return m.redisOn(node).SetRange(m.ctx, keys[0], 1<<20, "x").Err() == nil })
			for i, err := range requests(node) {
				if err != nil {
					t.Errorf("request %d on node %d after the upgrade: %v", i, node, err)
				}
			}
		}
	})
}
