//go:build bench

package bench

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// TestHandovers repeatedly moves the primary of a partition while one of its
// keys is written every 2 ms. No write may fail. It compares the time
// without an acknowledged write with that of a window without a handover. Both
// windows have the same length, because a longer one would include more slow
// moments of the disk.
func TestHandovers(t *testing.T) {
	const key = "key"
	ctx, c := startBalanced(t, 3)
	kv, err := client.New(client.Config{Endpoints: c.Endpoints(), Timeout: 30 * time.Second})
	must(t, "client", err)
	defer kv.Close()

	// A handover happens between begin and middle, and none between middle and end.
	type windows struct{ begin, middle, end time.Time }
	var all []windows
	writes := steadyWrites(ctx, kv, key, 500, 1000)
	measureDuring(t, writes, func() {
		begin := pause(t, ctx, aside)
		for range rounds(50) {
			pause(t, ctx, aside)
			movePrimary(t, ctx, c, key)
			middle := pause(t, ctx, aside)
			end := pause(t, ctx, middle.Sub(begin))
			all = append(all, windows{begin, middle, end})
			begin = end
		}
	})
	gap := writes.Timeline.LongestGap
	slowest := writes.Timeline.Slowest
	for _, w := range all {
		compare(t, "write downtime with a handover", millis(gap(w.begin, w.middle)), "ms", "without", millis(gap(w.middle, w.end)))
		compare(t, "slowest write with a handover", millis(slowest(w.begin, w.middle)), "ms", "without", millis(slowest(w.middle, w.end)))
	}
}

// movePrimary makes another replica the primary of a key.
func movePrimary(t *testing.T, ctx context.Context, c *localcluster.Cluster, key string) {
	t.Helper()
	partitionOfKey := func() client.Partition {
		s, err := c.Status(ctx)
		must(t, "status", err)
		return s.Partitions[topology.PartitionOf(topology.HashCRC16Slots, key, len(s.Partitions))]
	}
	p := partitionOfKey()
	next := p.InSync[slices.IndexFunc(p.InSync, func(m client.Member) bool { return m.Node != p.Primary })].Node
	harness.Ctl(t, ctx, c, "partition", "move", p.ID, "--primary", next)
	await.True(t, next+" is the primary", func() bool { return partitionOfKey().Primary == next })
}
