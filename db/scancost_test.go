package db_test

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestScanOfAShortPrefixTakesOneRoundTripAndReadsLittleElse(t *testing.T) {
	const partitions = 16
	inWorld(t, setup{partitions: partitions}, func(w *world) {
		w.fill(3000)
		list := func() {
			w.expectKeys(w.db("node-1").Scan(w.t.Context(), clusterkit.Range{Prefix: "key-010"}), keysBetween(1000, 1100)...)
		}
		w.RoundTrips(list) // it opens the connections
		var trips int
		read := w.itemsRead(func() { trips = w.RoundTrips(list) })
		if trips != 1 || read > 100+partitions {
			w.t.Errorf("100 keys took %d round trips, and %d items were read", trips, read)
		}
		if trips := w.RoundTrips(func() { w.expectKeys(w.scanAll("node-1"), keysBetween(0, 3000)...) }); trips > 3 {
			w.t.Errorf("3,000 keys took %d round trips", trips)
		}
	})
}

// Even the first 1,000 tombstones take longer than a request may.
func TestScanMakesProgressThroughTombstonesOnASlowStorage(t *testing.T) {
	var hook readHook
	inWorld(t, setup{nodes: 1, prepare: hook.prepare}, func(w *world) {
		w.fill(3001)
		w.deleteRange(1, 3000)
		hook.set(func(call readCall) error {
			var items []clusterkit.Item
			err := call.disk(func(item clusterkit.Item) bool {
				items = append(items, item)
				return len(items) < call.limit
			})
			for _, item := range items {
				<-time.After(20 * time.Millisecond)
				if !call.yield(item) {
					break
				}
			}
			return err
		})
		w.expectKeys(w.scanAll("node-1"), keyOf(0), keyOf(3000))
	})
}

func liveHeap() int {
	runtime.GC()
	runtime.GC() // the first one only ages the buffers in pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestScanHoldsOneLargeValueAtATime(t *testing.T) {
	need.FullSpeed(t)
	for _, tt := range []struct{ partitions, keys, valueBytes int }{{16, 40, 32<<20 - 100}, {256, 1000, 256 << 10}, {256, 20_000, 8 << 10}} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			var hook readHook
			inWorld(t, setup{nodes: 1, partitions: tt.partitions, prepare: hook.prepare}, func(w *world) {
				w.fill(tt.keys)
				value := make([]byte, tt.valueBytes)
				hook.set(func(call readCall) error {
					return call.disk(func(item clusterkit.Item) bool {
						item.Value = value
						return call.yield(item)
					})
				})
				before := liveHeap()
				passed, most := 0, 0
				w.expectKeys(during(w.scanAll("node-1"), func(item clusterkit.Item) {
					if passed%(tt.keys/4) == 0 {
						most = max(most, liveHeap()-before)
					}
					passed++
					if len(item.Value) != tt.valueBytes {
						w.t.Fatalf("%s has %d bytes", item.Key, len(item.Value))
					}
				}), keysBetween(0, tt.keys)...)
				w.t.Logf("the scan holds %d KiB", most>>10)
				if most > 20<<20+tt.valueBytes {
					w.t.Error("that exceeds its limit")
				}
			})
		})
	}
}

func TestScanReturnsLargeItemsOfOtherNodes(t *testing.T) {
	need.FullSpeed(t)
	inWorld(t, setup{partitions: 2, replicas: 1}, func(w *world) {
		longKey := "b" + strings.Repeat("k", 2<<20)
		w.must(w.put("node-1", "a", strings.Repeat("v", 32<<20-1)))
		w.must(w.put("node-1", longKey, ""))
		w.must(w.put("node-1", "c", ""))
		for _, id := range w.IDs() {
			w.expectKeys(w.scanAll(id), "a", longKey, "c")
		}
	})
}

func TestScanLimitsItsConcurrentReads(t *testing.T) {
	var hook readHook
	inWorld(t, setup{nodes: 1, partitions: 200, prepare: hook.prepare}, func(w *world) {
		w.fill(1000)
		var running atomic.Int64
		var exceeded atomic.Bool
		idle := runtime.NumGoroutine()
		hook.set(func(call readCall) error {
			defer running.Add(-1)
			if running.Add(1) > 16+1 || runtime.NumGoroutine() > idle+150 { // one more reads in the background
				exceeded.Store(true)
			}
			<-time.After(time.Millisecond)
			return call.disk(call.yield)
		})
		w.expectKeys(w.scanAll("node-1"), keysBetween(0, 1000)...)
		if exceeded.Load() {
			w.t.Error("too many pages were in flight")
		}
	})
}

// The pages of node-3 take long, and its reads of single keys wait for them.
func TestScanDegradesNoNode(t *testing.T) {
	var hook readHook
	inWorld(t, setup{partitions: 6, prepare: hook.prepare}, func(w *world) {
		w.fill(50)
		w.slowestRead("node-1", 10*time.Second)
		connection := make(chan struct{}, 1)
		hook.set(func(call readCall) error {
			if call.node != "node-3" {
				return call.disk(call.yield)
			}
			connection <- struct{}{}
			defer func() { <-connection }()
			if call.limit > 1 {
				<-time.After(100 * time.Millisecond)
			}
			return call.disk(call.yield)
		})
		before := w.Map().Version
		var reader sync.WaitGroup
		reader.Go(func() { w.slowestRead("node-1", 20*time.Second) })
		for range 50 {
			w.expectKeys(w.scanAll("node-1"), keysBetween(0, 50)...)
		}
		reader.Wait()
		if w.Map().Version != before || len(w.Node("node-1").SlowNodes()) > 0 {
			w.t.Errorf("the degraded nodes are %v:\n%s", w.Node("node-1").SlowNodes(), w.Describe())
		}
	})
}

func (w *world) breakAfter(count int, keys clusterkit.Range) {
	for _, err := range w.db("node-1").Scan(w.t.Context(), keys) {
		w.must(err)
		count--
		if count == 0 {
			break
		}
	}
}

func TestAScanThatStopsEarlyReadsLittleAndWritesNothing(t *testing.T) {
	inWorld(t, setup{partitions: 16}, func(w *world) {
		w.fill(3000)
		<-time.After(3 * time.Second) // the ledgers settle and anchor the partitions
		ledgerBytes := func() int64 {
			info, err := os.Stat(filepath.Join(w.Dir("node-1"), "clusterkit-ledger.log"))
			w.must(err)
			return info.Size()
		}
		before := ledgerBytes()
		if read := w.itemsRead(func() { w.breakAfter(10, clusterkit.Range{}) }); read > 200 {
			w.t.Errorf("a loop that breaks after 10 items has read %d", read)
		}
		for limit, most := range map[int]int{1: 32, 10: 64, 1000: 1500} {
			page := func() {
				w.expectKeys(w.db("node-1").Scan(w.t.Context(), clusterkit.Range{Limit: limit}), keysBetween(0, limit)...)
			}
			if read := w.itemsRead(page); read > most {
				w.t.Errorf("a limit of %d has read %d items", limit, read)
			}
		}
		if after := ledgerBytes(); after != before {
			w.t.Errorf("the ledger has grown from %d to %d bytes", before, after)
		}

		value := make([]byte, 50_000)
		for _, key := range keysBetween(0, 300) {
			w.must(w.db("node-1").Write(w.t.Context(), clusterkit.Item{Key: key, Value: value}))
		}
		if read := w.itemsRead(func() { w.breakAfter(10, clusterkit.Range{}) }); read > 50 {
			w.t.Errorf("a loop that breaks after 10 large items has read %d", read)
		}
	})
}

func TestScanOfOnePartitionNeedsOnlyItsPrimary(t *testing.T) {
	inWorld(t, setup{partitions: 4}, func(w *world) {
		w.fill(200)
		for _, p := range w.Map().Partitions {
			own := slices.DeleteFunc(keysBetween(0, 200), func(key string) bool {
				return topology.PartitionOf(topology.HashXX64, key, 4) != p.Index
			})
			db := w.db(p.Primary)
			trips := w.RoundTrips(func() { w.expectKeys(db.Scan(w.t.Context(), clusterkit.Range{Partition: p.ID}), own...) })
			if trips > 0 {
				w.t.Errorf("%s took %d round trips", p.ID, trips)
			}
			w.expectKeys(db.Scan(w.t.Context(), clusterkit.Range{Partition: p.ID, After: own[0], Limit: 3}), own[1:4]...)
			w.expectKeys(db.Scan(w.t.Context(), clusterkit.Range{Partition: p.ID, Limit: math.MaxInt}), own...)
		}
		_, err := scanKeys(w.db("node-1").Scan(w.t.Context(), clusterkit.Range{Partition: "partition-4"}))
		w.fails(err, clusterkit.ErrRefused, "use partition-0 to partition-3")
		_, err = scanKeys(w.db("node-1").Scan(w.t.Context(), clusterkit.Range{Partition: "nope", Start: "z", End: "a"}))
		w.fails(err, clusterkit.ErrRefused, "Range.Partition")
		_, err = scanKeys(w.db("node-1").Scan(w.t.Context(), clusterkit.Range{Limit: -1}))
		w.fails(err, clusterkit.ErrRefused, "Range.Limit is -1")
	})
}
