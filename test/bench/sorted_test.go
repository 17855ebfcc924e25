//go:build bench

package bench

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// TestSortedPages measures a sorted page of 10 keys on two clusters, of which one has a hundred
// times the keys of the other. Each has three nodes, and one replica of each partition.
func TestSortedPages(t *testing.T) {
	for _, partitions := range []int{16, 256, 1024} {
		t.Run(fmt.Sprint(partitions, "_partitions"), func(t *testing.T) {
			ctx := t.Context()
			filled := func(keys int) *client.Client {
				ctx, c := startBalanced(t, 3, fmt.Sprint("PARTITION_COUNT=", partitions), "REPLICATION_FACTOR=1", "MIN_IN_SYNC=1")
				kv := harness.ClientOf(t, c, 0)
				harness.SetOrdered(t, ctx, kv, "k/", keys, bytes.Repeat([]byte("v"), 50), 0)
				return kv
			}
			few := filled(10_000)
			many := filled(million)
			prefix := fmt.Sprint(partitions, " partitions: ")
			comparePages(t, prefix+"the first 10 of a million keys", many, few, client.ScanOptions{Sorted: true, Limit: 10})
			comparePages(t, prefix+"the last 10 of a million keys", many, few, client.ScanOptions{Reverse: true, Limit: 10})

			var counted, deleted int64
			var err error
			record(t, prefix+"count them", seconds(func() { counted, err = many.Count(ctx, client.Range{Prefix: "k/"}) }), "s")
			must(t, "count", err)
			record(t, prefix+"delete them", seconds(func() {
				deleted, err = many.DeleteRange(ctx, client.Range{Prefix: "k/"}, client.DeleteRangeOptions{})
			}), "s")
			must(t, "delete", err)
			if counted != million || deleted != million {
				t.Errorf("counted %d keys, and deleted %d", counted, deleted)
			}
		})
	}
}

func comparePages(t *testing.T, name string, many, few *client.Client, o client.ScanOptions) {
	took := map[*client.Client][]float64{}
	for _, kv := range timing.Alternate(rounds(101), many, few) {
		var keys []string
		took[kv] = append(took[kv], 1000*seconds(func() { keys = harness.ScanKeys(t, t.Context(), kv, "k/", o) }))
		if len(keys) != o.Limit {
			t.Fatalf("the page has the keys %q", keys)
		}
	}
	for i := range took[many] {
		results.Compare(name, took[many][i], "ms", "of 10,000", took[few][i])
	}
}
