//go:build compat

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

const (
	misplacedElements = 300
	// createAllTypes is a script that makes five collections with pages.
	createAllTypes = `for i = 1, ARGV[1] do
		redis.call('RPUSH', KEYS[1], i)
		redis.call('HSET', KEYS[2], i, i)
		redis.call('SADD', KEYS[3], i)
		redis.call('ZADD', KEYS[4], i, i)
		redis.call('XADD', KEYS[5], i .. '-0', 'field', i)
	end
	return 0`
)

func keysOfAllTypes(prefix string) []string {
	return []string{prefix + "list", prefix + "hash", prefix + "set", prefix + "zset", prefix + "stream"}
}

// checkAllTypes returns an error unless the collections of [createAllTypes] are whole.
func checkAllTypes(ctx context.Context, rdb *redis.Client, prefix string) error {
	keys := keysOfAllTypes(prefix)
	for i, got := range []int{
		len(rdb.LRange(ctx, keys[0], 0, -1).Val()),
		len(rdb.HGetAll(ctx, keys[1]).Val()),
		len(rdb.SMembers(ctx, keys[2]).Val()),
		len(rdb.ZRange(ctx, keys[3], 0, -1).Val()),
		len(rdb.XRange(ctx, keys[4], "-", "+").Val()),
	} {
		if got != misplacedElements {
			return fmt.Errorf("%s has %d elements, want %d", keys[i], got, misplacedElements)
		}
	}
	return nil
}

// Scripts damage collections in database 1, before an upgrade from 0.3.0 and at each of its steps.
func TestCompatCollectionsThatScriptsHaveDamagedAreRecovered(t *testing.T) {
	t.Parallel()
	old := release.Build(t, release.Protocol3, "cmd/kvnode")
	o := startFilled(t, harness.NewCluster(t, 3, "PARTITION_COUNT=4"), old)
	var prefixes []string
	clients := make([]*redis.Client, len(o.Nodes()))
	for i, n := range o.Nodes() {
		clients[i] = redis.NewClient(&redis.Options{Addr: n.RESPAddr, DB: 1, ReadTimeout: requestTimeout, MaxRetries: -1})
		defer clients[i].Close()
	}

	for step := range o.Nodes() {
		for i, rdb := range clients {
			// With a tag, the script runs in one partition. Without, it is a transaction.
			for _, format := range []string{"{%d/%d}", "%d/%d/"} {
				prefix := fmt.Sprintf(format, step, i)
				await.NoError(t, "the node answers", func() error { return rdb.Exists(o.ctx, keysOfAllTypes(prefix)...).Err() })
				must(t, "script", rdb.Eval(o.ctx, createAllTypes, keysOfAllTypes(prefix), misplacedElements).Err())
				prefixes = append(prefixes, prefix)
			}
		}
		if step == 0 && checkAllTypes(o.ctx, clients[0], prefixes[0]) == nil {
			t.Fatal("the release has not damaged the collections")
		}
		must(t, "stop", o.Stop(o.ctx, step))
		o.startAll(kvnode)
		harness.Ctl(t, o.ctx, o.Cluster, "cluster", "wait", "--for", "balanced")
	}

	for _, prefix := range prefixes {
		await.NoError(t, "the collections are recovered", func() error { return checkAllTypes(o.ctx, clients[0], prefix) })
	}
	o.check()
	harness.Ctl(t, o.ctx, o.Cluster, "backup", filepath.Join(t.TempDir(), "backup"))
}
