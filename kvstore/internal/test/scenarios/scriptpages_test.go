package scenarios

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// A script grows collections of each type beyond their heads, in a database other than 0. Commands
// must find the pages, and the next script must find those that commands have written.
func TestAScriptKeepsThePagesOfACollectionInItsDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const grow = `for i = ARGV[1], ARGV[2] do
			redis.call('RPUSH', KEYS[1], i)
			redis.call('HSET', KEYS[2], i, i)
			redis.call('SADD', KEYS[3], i)
			redis.call('ZADD', KEYS[4], i, i)
			redis.call('XADD', KEYS[5], i .. '-0', 'field', i)
		end
		return 0`
		keys := []string{"list", "hash", "set", "zset", "stream"}
		c := kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 4}})
		client := c.RedisWith(redis.Options{Addr: kvtest.RedisAddr("node-1"), DB: 1})
		wantElements := func(want int) {
			t.Helper()
			<-time.After(3 * time.Second) // the primary deletes pages that no head names
			ctx := t.Context()
			got := []int{
				len(client.LRange(ctx, "list", 0, -1).Val()),
				len(client.HGetAll(ctx, "hash").Val()),
				len(client.SMembers(ctx, "set").Val()),
				len(client.ZRange(ctx, "zset", 0, -1).Val()),
				len(client.XRange(ctx, "stream", "-", "+").Val()),
			}
			if fmt.Sprint(got) != fmt.Sprint([]int{want, want, want, want, want}) {
				t.Fatalf("%q have %v elements, want %d in each", keys, got, want)
			}
		}
		for _, last := range []int{100, 200} {
			if err := client.Eval(t.Context(), grow, keys, last-99, last).Err(); err != nil {
				t.Fatal(err)
			}
			wantElements(last)
		}
	})
}
