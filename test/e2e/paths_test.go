package e2e

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

func plainRedis(t *testing.T, o redis.Options) *redis.Client {
	t.Helper()
	o.MaxRetries, o.ReadTimeout = -1, 30*time.Second
	cl := redis.NewClient(&o)
	t.Cleanup(func() { must(t, "close", cl.Close()) })
	return cl
}
