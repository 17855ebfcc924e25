package e2e

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// Each partition has one copy. The home of a transaction is lost while it has a key of the survivor locked.
func TestRecoveryReportsAndFreesTheKeysOfALostDecision(t *testing.T) {
	need.Time(t)
	t.Parallel()
	ctx := harness.Within(t, 3*time.Minute)
	c := harness.StartCluster(t, ctx, 3, "PARTITION_COUNT=3", "REPLICATION_FACTOR=1", "MIN_IN_SYNC=1")
	harness.WaitBalanced(t, ctx, c)
	status, err := c.Status(ctx)
	must(t, "status", err)
	survivor, err := c.Index(status.Partitions[0].Primary)
	must(t, "index", err)
	home, err := c.Index(status.Partitions[2].Primary)
	must(t, "index", err)
	keyIn := func(partition int, prefix string) string {
		for i := 0; ; i++ {
			if key := fmt.Sprint(prefix, i); topology.PartitionOf(topology.HashCRC16Slots, key, 3) == partition {
				return key
			}
		}
	}
	locked, neighbor, cl := keyIn(0, "\x1b[2Jann"), keyIn(0, "neighbor"), harness.ClientOf(t, c, survivor)

	busy, stop := context.WithCancel(ctx)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for range 2 {
		writers.Go(func() {
			for busy.Err() == nil {
				_, _ = cl.Batch(busy, api.Command{Op: api.OpSet, Key: []byte(locked)}, api.Command{Op: api.OpSet, Key: []byte(keyIn(2, "bob"))})
			}
		})
	}
	answers := func(key string) bool {
		ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		defer cancel()
		_, err := cl.MGet(ctx, key)
		return err == nil
	}
	await.True(t, "the home hangs with a lock", func() bool {
		must(t, "continue", c.Continue(home))
		await.True(t, "a transaction ends", func() bool { _, err := cl.Get(ctx, locked); return err == nil })
		must(t, "pause", c.Pause(home))
		return !answers(locked) && answers(neighbor) && !answers(locked)
	})
	stop()
	must(t, "kill", c.KillAll(ctx))

	want := []string{"Transactions whose decision is lost: 1.", "decided in partition-2", fmt.Sprintf("partition-0 %q", locked)}
	before := checksumsOf(t, c.Nodes()[survivor].DataDir)
	recoverNode(t, ctx, c, survivor, "", want...)
	if !maps.Equal(before, checksumsOf(t, c.Nodes()[survivor].DataDir)) {
		t.Error("the report has changed files")
	}
	recoverNode(t, ctx, c, survivor, "--yes", want...)
	must(t, "start", c.Restart(ctx, survivor))
	await.True(t, "the key is free", func() bool { _, err := cl.Set(ctx, locked, []byte("free")); return err == nil })
}
