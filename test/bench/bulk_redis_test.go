//go:build bench

package bench

import (
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// redisServer is the baseline of backups and restores. Like a default Redis, it has no append-only file.
type redisServer struct {
	*localcluster.Redis
	client *redis.Client
}

func startRedis(t *testing.T) redisServer {
	t.Helper()
	server, err := localcluster.StartRedis(harness.Within(t, stepTimeout), realserver.Path(t), t.TempDir())
	must(t, "start Redis", err)
	t.Cleanup(server.Close)
	r := redisServer{server, redis.NewClient(&redis.Options{Addr: server.Addr(), Protocol: 2})}
	t.Cleanup(func() { must(t, "close", r.client.Close()) })
	must(t, "configure Redis", r.client.ConfigSet(t.Context(), "appendonly", "no").Err())
	return r
}

func (r redisServer) fill(t *testing.T, d harness.Dataset) {
	t.Helper()
	var pairs []any
	for i := range d.Keys {
		key, value := d.Item(i)
		pairs = append(pairs, key, value)
		if len(pairs) == 1000 || i == d.Keys-1 {
			must(t, "fill Redis", r.client.MSet(t.Context(), pairs...).Err())
			pairs = nil
		}
	}
}

// dump returns the seconds that redis-cli takes to save all data.
func (r redisServer) dump(t *testing.T) float64 {
	t.Helper()
	file := filepath.Join(t.TempDir(), "dump.rdb")
	return seconds(func() { run(t, "redis-cli", "-u", "redis://"+r.Addr(), "--rdb", file) })
}

// replicate returns the seconds until a new replica is in sync.
func (r redisServer) replicate(t *testing.T) float64 {
	t.Helper()
	replica := startRedis(t)
	defer replica.Close()
	ctx := harness.Within(t, stepTimeout)
	return seconds(func() { must(t, "replicate", replica.Follow(ctx, r.Addr())) })
}
