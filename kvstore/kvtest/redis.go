package kvtest

import (
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// redisPoolSize is more connections than a test uses. A call that waits for one would take a timer
// from a pool of the whole process, and a timer must stay in the bubble that made it.
const redisPoolSize = 1000

// noMaintenance keeps go-redis from asking the real DNS for the name of a node.
func noMaintenance() *maintnotifications.Config {
	return &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
}

// Redis returns a new go-redis client of one node. It is closed at the end of the test.
func (c *Cluster) Redis(id string) *redis.Client {
	c.tb.Helper()
	c.checkNode(id)
	return c.RedisWith(redis.Options{Addr: RedisAddr(id)})
}

// RedisWith is like [Cluster.Redis], with other options. It sets those that a bubble needs.
func (c *Cluster) RedisWith(o redis.Options) *redis.Client {
	if o.Dialer == nil {
		o.Dialer = c.Dial
	}
	o.PoolSize = redisPoolSize
	o.MaintNotificationsConfig = noMaintenance()
	r := redis.NewClient(&o)
	c.tb.Cleanup(func() { _ = r.Close() }) // the test may have closed it
	return r
}

// RedisCluster returns a new go-redis client that sends each command to the primary of its key.
// It notices a failover within a second, and is closed at the end of the test.
func (c *Cluster) RedisCluster() *redis.ClusterClient {
	o := redis.ClusterOptions{
		Dialer:                     c.Dial,
		PoolSize:                   redisPoolSize,
		MaintNotificationsConfig:   noMaintenance(),
		ClusterStateReloadInterval: time.Second,
	}
	for _, id := range c.IDs() {
		o.Addrs = append(o.Addrs, RedisClusterAddr(id))
	}
	r := redis.NewClusterClient(&o)
	c.tb.Cleanup(func() { _ = r.Close() }) // the test may have closed it
	return r
}
