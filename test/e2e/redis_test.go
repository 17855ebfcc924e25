package e2e

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
)

// redisOf returns a Redis Cluster client that knows all nodes.
func redisOf(t *testing.T, c *localcluster.Cluster) *redis.ClusterClient {
	t.Helper()
	var addrs []string
	for _, n := range c.Nodes() {
		addrs = append(addrs, n.RESPAddr)
	}
	cl := redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs, ClusterStateReloadInterval: time.Second})
	t.Cleanup(func() { must(t, "close", cl.Close()) })
	return cl
}
