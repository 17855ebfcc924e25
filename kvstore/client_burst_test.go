package kvstore_test

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
)

func TestBurstNeedsFewConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testworld.StartThree(t)[0].Cluster
		var opened atomic.Int64
		config := client.Config{Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := c.Dial(ctx, network, addr)
			if err == nil {
				opened.Add(1)
			}
			return conn, err
		}}
		burst := func(kv *client.Client, kind string, limit int64) {
			opened.Store(0)
			errs := make(chan error, 300)
			for i := range cap(errs) {
				go func() { errs <- requestKinds[kind](t.Context(), kv, fmt.Sprint(kind, i)) }()
			}
			for range cap(errs) {
				must(t, <-errs)
			}
			if n := opened.Load(); n > limit {
				t.Errorf("%s: %d connections, want at most %d", kind, n, limit)
			}
		}
		for _, kind := range []string{"Set", "MGet", "Command", "Lock"} {
			kv := c.ClientWith(config)
			burst(kv, kind, 36)
			kv.Close()
		}

		kv := c.ClientWith(config)
		burst(kv, "Increment", 36)
		c.Kill("node-2")
		burst(kv, "Increment", 48)
	})
}
