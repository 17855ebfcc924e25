package keyspace_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestWAITCountsTheReplicasThatHaveTheWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 4}})
		r := c.RedisWith(redis.Options{Addr: kvtest.RedisAddr("node-1"), ReadTimeout: -1, MaxRetries: -1})
		// want sends WAIT right behind a write.
		want := func(p redis.Pipeliner, replicas, timeout any, answer string, lasts time.Duration) {
			t.Helper()
			p.Set(t.Context(), "k", "v", 0)
			wait := p.Do(t.Context(), "WAIT", replicas, timeout)
			start := time.Now()
			_, _ = p.Exec(t.Context()) // the error is that of the command
			took := time.Since(start).Truncate(time.Second)
			if got := fmt.Sprintf("%v %v", wait.Val(), wait.Err()); got != answer || took != lasts {
				t.Errorf("WAIT %v %v: got %q after %v, want %q after %v", replicas, timeout, got, took, answer, lasts)
			}
		}
		want(r.Pipeline(), 0, 0, "2 <nil>", 0)
		want(r.Pipeline(), 2, 0, "2 <nil>", 0)
		want(r.Pipeline(), 3, 5000, "2 <nil>", 5*time.Second)
		want(r.TxPipeline(), 3, 0, "2 <nil>", 0)
		want(r.Pipeline(), "x", 0, "<nil> ERR value is not an integer or out of range", 0)
		want(r.Pipeline(), 1, "0.5", "<nil> ERR timeout is not an integer or out of range", 0)
		want(r.Pipeline(), 1, -1, "<nil> ERR timeout is negative", 0)

		c.Kill("node-3")
		c.Eventually("a write succeeds without the node", func() bool { return r.Set(t.Context(), "k", "v", 0).Err() == nil })
		want(r.Pipeline(), 2, 1000, "1 <nil>", time.Second)

		replicas := make(chan int64)
		go func() { replicas <- r.Wait(t.Context(), 2, 0).Val() }()
		c.Restart("node-3")
		if got := <-replicas; got != 2 {
			t.Errorf("WAIT has counted %d replicas after the return of the node", got)
		}
	})
}
