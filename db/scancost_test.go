package db_test

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestScanOfAShortPrefixTakesOneRoundTripAndReadsLittleElse(t *testing.T) {
	const partitions = 16
	var hook readHook
	inWorld(t, setup{partitions: partitions, prepare: hook.prepare}, func(w *world) {
		w.fill(3000)
		list := func() {
			w.expectKeys(w.db("node-1").Scan(w.t.Context(), clusterkit.Range{Prefix: "key-010"}), keysBetween(1000, 1100)...)
		}
		w.RoundTrips(list) // it opens the connections
		var read atomic.Int64
		hook.set(func(call readCall) error {
			return call.disk(func(item clusterkit.Item) bool {
				read.Add(1)
				return call.yield(item)
			})
		})
		if trips := w.RoundTrips(list); trips != 1 || read.Load() > 100+partitions {
			w.t.Errorf("100 keys took %d round trips, and %d items were read", trips, read.Load())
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
