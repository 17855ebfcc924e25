package e2e

import (
	"bytes"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// TestSortedPageFigures measures a sorted page of 10 keys in turns on two clusters, of which one
// has a hundred times the keys of the other. Each has three nodes, and one copy of each partition.
func TestSortedPageFigures(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use -figures")
	}
	for _, partitions := range []int{16, 256, 1024} {
		t.Run(fmt.Sprint(partitions, " partitions"), func(t *testing.T) {
			ctx := harness.Within(t, 5*time.Minute)
			var clients []*client.Client
			for _, keys := range []int{10_000, million} {
				c := harness.StartCluster(t, ctx, 3, fmt.Sprint("PARTITION_COUNT=", partitions), "REPLICATION_FACTOR=1", "MIN_IN_SYNC=1")
				harness.WaitBalanced(t, ctx, c)
				cl := harness.ClientOf(t, c, 0)
				setOrdered(t, ctx, cl, "k/", keys, bytes.Repeat([]byte("v"), 50), 0)
				clients = append(clients, cl)
			}
			for name, o := range map[string]client.ScanOptions{"first": {Sorted: true, Limit: 10}, "last": {Reverse: true, Limit: 10}} {
				var took [2][]time.Duration
				for range 101 {
					for i, cl := range clients {
						began := time.Now()
						if keys := scanned(t, ctx, cl, "k/", o); len(keys) != o.Limit {
							t.Fatalf("%q", keys)
						}
						took[i] = append(took[i], time.Since(began))
					}
				}
				few, many := slices.Sorted(slices.Values(took[0]))[50], slices.Sorted(slices.Values(took[1]))[50]
				t.Logf("the %s 10 keys, median: %v among 10,000 and %v among a million (x %.2f)", name, few, many, float64(many)/float64(few))
			}
			began := time.Now()
			n, err := clients[1].Count(ctx, client.Range{Prefix: "k/"})
			must(t, "count", err)
			t.Logf("counted %d keys in %v", n, time.Since(began))
			began = time.Now()
			n, err = clients[1].DeleteRange(ctx, client.Range{Prefix: "k/"}, client.DeleteRangeOptions{})
			must(t, "delete", err)
			t.Logf("deleted %d keys in %v", n, time.Since(began))
		})
	}
}

// allocated returns the disk space that the files below a directory take.
func allocated(dir string) (size int64) {
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error { // files may vanish meanwhile
		var s syscall.Stat_t
		if err == nil && syscall.Lstat(path, &s) == nil {
			size += s.Blocks * 512
		}
		return nil
	})
	return size
}

// TestSpaceFigures measures the directory of a node before and after a million values of 50 bytes
// have gone. Run it with -parallel 4, because the nodes mostly wait.
func TestSpaceFigures(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use -figures")
	}
	for _, way := range []string{"deleted", "deleted before a restart", "overwritten", "expired"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			ctx := harness.Within(t, 8*time.Minute)
			c := harness.StartCluster(t, ctx, 1, "REPLICATION_FACTOR=1", "MIN_IN_SYNC=1")
			cl, dir, value := harness.ClientOf(t, c, 0), c.Nodes()[0].DataDir, bytes.Repeat([]byte("v"), 50)
			show := func(when string) {
				t.Logf("%s: %d MB in all, %d MB of storage, %d MB of log", when, allocated(dir)/1e6, dataOnDisk(t, c, 0)/1e6, allocated(filepath.Join(dir, "kv", "log"))/1e6)
			}
			show("empty")
			setOrdered(t, ctx, cl, "k/", million, value, 0)
			show("full")
			storage, all := dataOnDisk(t, c, 0), allocated(dir)
			const mayRemain = 24 << 20 // unused tables and the memtable
			done := func() bool { return dataOnDisk(t, c, 0) < mayRemain && allocated(dir) < all/2 }
			switch way {
			case "overwritten":
				setOrdered(t, ctx, cl, "k/", million, nil, 0)
				done = func() bool { return dataOnDisk(t, c, 0) < storage }
			case "expired":
				setOrdered(t, ctx, cl, "k/", million, value, time.Second)
			default:
				_, err := cl.DeleteRange(ctx, client.Range{Prefix: "k/"}, client.DeleteRangeOptions{})
				must(t, "delete", err)
			}
			if way == "deleted before a restart" {
				must(t, "kill", c.Kill9(ctx, 0))
				must(t, "restart", c.Restart(ctx, 0))
			}
			show(way)
			began := time.Now()
			defer func() { show(fmt.Sprint(time.Since(began).Round(time.Second), " later")) }()
			await.Within(t, 4*time.Minute, "free space", await.Check(done))
		})
	}
}
