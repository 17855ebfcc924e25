package kvstore_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// The cache of go-redis follows writes through another node and API, also after a primary has gone.
func TestCacheOfGoRedisInACluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := testworld.StartThree(t)
		c := nodes[0].Cluster.RedisWith(redis.Options{Addr: nodes[0].RedisAddr, ClientSideCacheConfig: &redis.ClientSideCacheConfig{}})
		keys := strings.Fields("a b c d e f g h i j k l")
		follow := func(value string) {
			for _, key := range keys {
				await.True(t, "a write of "+key, func() bool {
					status, _ := nodes[1].Send(identity.Login{}, "PUT /v1/kv/"+key, strings.NewReader(value))
					return status/100 == 2
				})
			}
			await.True(t, "the value "+value+" from the cache", func() bool {
				before := nodes[0].Status().ClientRequests()
				stale := slices.ContainsFunc(keys, func(key string) bool { return c.Get(t.Context(), key).Val() != value })
				return !stale && nodes[0].Status().ClientRequests() == before
			})
		}
		follow("first")
		follow("second")
		must(t, nodes[2].ClusterKit.Stop())
		follow("third")
		follow("fourth")
	})
}
