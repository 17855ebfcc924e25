package scenarios

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

const listedKeys = 30

// withoutClusterPort returns a configuration in which some nodes have only the port for plain clients.
func withoutClusterPort(ids []string) kvtest.Config {
	config := partitions(8)
	config.Options = func(control *clusterkit.Options, o *kvstore.Options) {
		if slices.Contains(ids, control.NodeID) {
			o.RedisClusterAddr = ""
		}
	}
	return config
}

// wantEachKeyOnce checks that DBSIZE, KEYS and SCAN of all masters together cover each key once.
func wantEachKeyOnce(t *testing.T, cl *redis.ClusterClient) {
	t.Helper()
	wantResult(t, "DBSIZE", int64(listedKeys))(cl.DBSize(t.Context()).Result())
	listed := make(chan int, 10)
	must(t, "list the keys", cl.ForEachMaster(t.Context(), func(ctx context.Context, master *redis.Client) error {
		keys, err := master.Keys(ctx, "*").Result()
		scan := master.Scan(ctx, 0, "", 0).Iterator()
		scanned := 0
		for scan.Next(ctx) {
			scanned++
		}
		if scanned != len(keys) {
			t.Errorf("%v: SCAN returns %d keys, and KEYS %d", master, scanned, len(keys))
		}
		listed <- len(keys)
		return err
	}))
	close(listed)
	total := 0
	for count := range listed {
		total += count
	}
	if total != listedKeys {
		t.Errorf("the masters list %d keys, want %d", total, listedKeys)
	}
}

func TestRedisClientsListEachKeyOnceWithAnyPorts(t *testing.T) {
	for name, withOnePort := range map[string][]string{
		"two ports":            nil,
		"one port":             {"node-1", "node-2", "node-3"},
		"one port on one node": {"node-2"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, withoutClusterPort(withOnePort), func(t *testing.T, w *world) {
				ctx := t.Context()
				w.settle()
				cl := w.clusterClient()
				for i := range listedKeys {
					must(t, "SET", cl.Set(ctx, strconv.Itoa(i), "value", 0).Err())
				}
				wantEachKeyOnce(t, cl)

				// A tool that looks at the topology is still a plain client.
				plain := w.RedisWith(redis.Options{Addr: kvtest.RedisAddr("node-1"), PoolSize: 1})
				must(t, "CLUSTER NODES", plain.ClusterNodes(ctx).Err())
				wantResult(t, "DBSIZE of a plain client", int64(listedKeys))(plain.DBSize(ctx).Result())

				for _, id := range w.IDs() {
					w.Kill(id)
					for i := range listedKeys {
						await.NoError(t, "SET without "+id, func() error { return cl.Set(ctx, strconv.Itoa(i), id, 0).Err() })
					}
					wantEachKeyOnce(t, cl)
					w.Restart(id)
					w.settle()
					<-time.After(time.Minute) // a node that crashes again soon would be on probation
					cl.ReloadState(ctx)
					<-time.After(time.Second)
				}
			})
		})
	}
}
