//go:build bench

package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// TestJoinWhileTheStorageIsBehind adds a second node to one that has a single core, and whose clients
// write new keys faster than it can store them.
func TestJoinWhileTheStorageIsBehind(t *testing.T) {
	const clients, keysPerWrite = 32, 100
	c := startCluster(t, localcluster.Options{Nodes: 1, Place: func(id string) (localcluster.Place, error) {
		if id != "node-1" {
			return localcluster.Place{}, nil
		}
		return localcluster.Place{Enter: []string{"taskset", "--cpu-list", "--", "0"}}, nil
	}})
	first := c.Nodes()[0]
	added := c.addPaused()
	ctx := context.WithoutCancel(c.ctx)
	writes := timing.Load{Clients: timing.Clients(clients, func() error {
		tag := rand.N(1000)
		commands := make([]api.Command, keysPerWrite)
		for i := range commands {
			commands[i] = api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "{%d}%x", tag, rand.Uint64()), Value: []byte("value")}
		}
		_, err := c.client.Batch(ctx, commands...)
		return err
	})}
	result := measureDuring(t, writes, func() {
		pause(t, c.ctx, duration(15*time.Second))
		record(t, "writes that wait for the storage", c.metric("kvstore_apply_backlog_bytes", first)/mib, "MiB")
		record(t, "join while the storage is behind", seconds(func() { c.rebalance(added) }), "s")
	})
	record(t, "throughput until its end", result.Rate()*keysPerWrite, "keys/s")
	record(t, "stop during the cleanup", seconds(func() { must(t, "stop", c.StopAll(c.ctx)) }), "s")
}
