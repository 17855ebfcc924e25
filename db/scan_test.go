package db_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/skshohagmiah/clusterkit"
)

// scanKeys returns the keys that a scan has returned before its end or its error.
func scanKeys(items iter.Seq2[clusterkit.Item, error]) (keys []string, err error) {
	for item, err := range items {
		if err != nil {
			return keys, err
		}
		keys = append(keys, item.Key)
	}
	return keys, nil
}

func (w *world) scanAll(nodeID string) iter.Seq2[clusterkit.Item, error] {
	return w.db(nodeID).Scan(w.t.Context(), clusterkit.Range{})
}

func (w *world) expectKeys(items iter.Seq2[clusterkit.Item, error], want ...string) {
	w.t.Helper()
	got, err := scanKeys(items)
	w.must(err)
	if !slices.Equal(got, want) {
		w.t.Fatalf("got the %d keys %.300s, want the %d keys %.300s", len(got), fmt.Sprintf("%q", got), len(want), fmt.Sprintf("%q", want))
	}
}

func (w *world) expectScanFails(nodeID, text string) {
	w.t.Helper()
	_, err := scanKeys(w.scanAll(nodeID))
	w.fails(err, clusterkit.ErrUnavailable, text)
}

func keysBetween(from, to int) (keys []string) {
	for i := from; i < to; i++ {
		keys = append(keys, keyOf(i))
	}
	return keys
}

// during calls step before it passes on each item of a scan.
func during(items iter.Seq2[clusterkit.Item, error], step func(item clusterkit.Item)) iter.Seq2[clusterkit.Item, error] {
	return func(yield func(clusterkit.Item, error) bool) {
		for item, err := range items {
			if err == nil {
				step(item)
			}
			if !yield(item, err) {
				return
			}
		}
	}
}

// readCall is one call of Storage.Read.
type readCall struct {
	node, after string
	limit       int
	yield       func(clusterkit.Item) bool
	// disk executes the call.
	disk func(yield func(clusterkit.Item) bool) error
}

// readHook replaces Storage.Read on all nodes, once a test has set a function.
type readHook struct {
	current atomic.Pointer[func(readCall) error]
}

func (h *readHook) set(read func(readCall) error) { h.current.Store(&read) }

func (h *readHook) prepare(_ *world, ck *clusterkit.ClusterKit, s *clusterkit.Storage) bool {
	read := s.Read
	s.Read = func(ctx context.Context, partitionID, after string, limit int, yield func(clusterkit.Item) bool) error {
		disk := func(yield func(clusterkit.Item) bool) error { return read(ctx, partitionID, after, limit, yield) }
		if hook := h.current.Load(); hook != nil {
			return (*hook)(readCall{node: ck.GetMyNodeID(), after: after, limit: limit, yield: yield, disk: disk})
		}
		return disk(yield)
	}
	return true
}

func TestScanSelectsTheKeysOfItsRangeOnEveryNode(t *testing.T) {
	all := []string{"\x00", "\x00\x00", "a", "a\x00", "a/1", "a/2", "a\xff", "a\xff\xff", "b", "é", "\xff", "\xff\xff"}
	inWorld(t, setup{partitions: 5, token: strings.Repeat("secret", 8)}, func(w *world) {
		w.expectKeys(w.scanAll("node-1"))
		for _, key := range append([]string{"a/deleted"}, all...) {
			w.must(w.put("node-1", key, ""))
		}
		w.must(w.remove("node-1", "a/deleted"))
		for keys, want := range map[clusterkit.Range][]string{
			{}:                                       all,
			{Prefix: "a"}:                            all[2:8],
			{Prefix: "a/"}:                           {"a/1", "a/2"},
			{Prefix: "a\xff"}:                        {"a\xff", "a\xff\xff"},
			{Prefix: "\xff"}:                         {"\xff", "\xff\xff"},
			{Prefix: "\x00"}:                         all[:2],
			{Prefix: "\xc3"}:                         {"é"},
			{Prefix: "c"}:                            nil,
			{Start: "a", End: "a/2"}:                 {"a", "a\x00", "a/1"},
			{Start: "b"}:                             all[8:],
			{End: "a"}:                               all[:2],
			{After: "a", End: "a/2"}:                 {"a\x00", "a/1"},
			{After: "\xff\xff"}:                      nil,
			{Prefix: "a/", After: "a"}:               {"a/1", "a/2"},
			{Prefix: "a", Start: "a/2", End: "\xff"}: all[5:8],
			{Prefix: "a", Start: "b"}:                nil,
			{Start: "a", End: "a"}:                   nil,
			{Start: "b", End: "a"}:                   nil,
		} {
			for _, id := range w.IDs() {
				if got, err := scanKeys(w.db(id).Scan(w.t.Context(), keys)); err != nil || !slices.Equal(got, want) {
					w.t.Errorf("%#v on %s: got %q, %v, want %q", keys, id, got, err, want)
				}
			}
		}
		_, err := scanKeys(w.db("node-1").Scan(w.t.Context(), clusterkit.Range{After: strings.Repeat("k", 33<<20)}))
		w.fails(err, clusterkit.ErrRefused, "Range.After")
	})
}

func TestScanResumesAfterAKeyOnAnotherNode(t *testing.T) {
	inWorld(t, setup{partitions: 4}, func(w *world) {
		w.fill(100)
		var got []string
		keys := clusterkit.Range{Prefix: "key-"}
		for page := range 15 {
			for item, err := range w.db(w.IDs()[page%3]).Scan(w.t.Context(), keys) {
				w.must(err)
				got = append(got, item.Key)
				keys.After = item.Key
				if len(got)%7 == 0 {
					break
				}
			}
		}
		if !slices.Equal(got, keysBetween(0, 100)) {
			w.t.Errorf("got %q", got)
		}
	})
}

func TestScanLetsItsLoopPauseWriteAndChangeValues(t *testing.T) {
	inWorld(t, setup{partitions: 3}, func(w *world) {
		w.fill(400)
		items := w.scanAll("node-1")
		w.expectKeys(during(items, func(item clusterkit.Item) { clear(item.Value) }), keysBetween(0, 400)...)
		w.expectKeys(during(items, func(item clusterkit.Item) {
			if string(item.Value) != item.Key || item.Version.Epoch == 0 {
				w.t.Fatalf("the second loop has %+v", item)
			}
			if item.Key == keyOf(0) {
				<-time.After(time.Minute)
			}
			w.must(w.db("node-1").Update(w.t.Context(), item.Key, appendMark))
		}), keysBetween(0, 400)...)
	})
}

func TestScanContinuesAcrossFailoversAndMigrations(t *testing.T) {
	const count = 4000
	inWorld(t, setup{partitions: 4, replicas: 2}, func(w *world) {
		w.fill(count)
		w.expectKeys(during(w.scanAll("node-1"), func(item clusterkit.Item) {
			switch item.Key {
			case keyOf(0):
				w.Kill("node-2")
			case keyOf(600):
				w.Restart("node-2")
				w.Add("node-4")
				w.WaitHealthy()
				w.must(w.Node("node-1").Decommission(w.t.Context(), "node-3"))
				<-w.Node("node-3").Done()
			}
		}), keysBetween(0, count)...)
	})
}

func TestScanOfAnUnavailablePartitionIsAnError(t *testing.T) {
	inWorld(t, setup{partitions: 6, replicas: 1}, func(w *world) {
		w.fill(2000)
		got, err := scanKeys(during(w.scanAll("node-1"), func(item clusterkit.Item) {
			if item.Key == keyOf(0) {
				w.Kill("node-2")
			}
		}))
		w.fails(err, clusterkit.ErrUnavailable, "partition-")
		if !slices.Equal(got, keysBetween(0, len(got))) {
			w.t.Errorf("the keys before the error have gaps: %q", got)
		}
		w.expectScanFails("node-1", "partition-")

		w.Restart("node-2")
		w.expectKeys(w.db("node-3").Scan(w.t.Context(), clusterkit.Range{After: got[len(got)-1]}), keysBetween(len(got), 2000)...)
	})
}

func TestScanOfANodeWithoutADBIsAnError(t *testing.T) {
	onlyFirst := func(_ *world, ck *clusterkit.ClusterKit, _ *clusterkit.Storage) bool {
		return ck.GetMyNodeID() == "node-1"
	}
	inWorld(t, setup{partitions: 3, replicas: 1, prepare: onlyFirst}, func(w *world) {
		w.expectScanFails("node-1", "call NewDB on all")
		w.must(w.CheckHealthy())
	})
}

// A goroutine that a scan leaves behind fails the test at the end of its bubble.
func TestScanEndsWithItsContextOrItsNode(t *testing.T) {
	inWorld(t, setup{partitions: 4}, func(w *world) {
		w.fill(2000)
		ctx, cancel := context.WithCancel(w.t.Context())
		defer cancel()
		got, err := scanKeys(during(w.db("node-1").Scan(ctx, clusterkit.Range{}), func(clusterkit.Item) { cancel() }))
		w.fails(err, clusterkit.ErrUnavailable, "")
		if len(got) != 1 || !errors.Is(err, context.Canceled) {
			w.t.Errorf("a cancelled scan returns %d keys and %v", len(got), err)
		}

		w.setDisks(diskFault{readHangs: true})
		ctx, cancel = context.WithTimeout(w.t.Context(), 500*time.Millisecond)
		defer cancel()
		if _, err := scanKeys(w.db("node-1").Scan(ctx, clusterkit.Range{})); !errors.Is(err, context.DeadlineExceeded) {
			w.t.Errorf("a scan after its deadline returns %v", err)
		}
		w.setDisks(diskFault{})

		_, err = scanKeys(during(w.scanAll("node-3"), func(item clusterkit.Item) {
			if item.Key == keyOf(0) {
				w.Stop("node-3")
			}
		}))
		w.fails(err, clusterkit.ErrUnavailable, "stopped")
		w.expectScanFails("node-3", "stopped")
	})
}

func TestScanBeforeTheStartIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		ck, err := clusterkit.NewClusterKit(clusterkit.Options{NodeID: "node-1", HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0", DataDir: t.TempDir(), Bootstrap: true})
		w.must(err)
		defer func() { w.must(ck.Stop()) }()
		w.open(ck)
		w.expectScanFails("node-1", "has not joined")
	})
}

func TestScanOfABrokenStorageIsAnError(t *testing.T) {
	for text, breakAt := range map[string]func(call readCall, item clusterkit.Item) error{
		"bad sector": func(readCall, clusterkit.Item) error { return errors.New("bad sector") },
		"panicked":   func(readCall, clusterkit.Item) error { panic("index out of range") },
		"sorted by their bytes": func(call readCall, item clusterkit.Item) error {
			item.Key = keyOf(0)
			call.yield(item)
			return nil
		},
		"min-epoch": func(call readCall, item clusterkit.Item) error {
			item.Version.Epoch = 1 << 40
			call.yield(item)
			return nil
		},
	} {
		t.Run(text, func(t *testing.T) {
			var hook readHook
			inWorld(t, setup{prepare: hook.prepare}, func(w *world) {
				_, second, _ := w.roles()
				w.fill(200)
				hook.set(failAt(keyOf(100), breakAt))
				w.expectScanFails(second, text)
			})
		})
	}
}

// failAt returns a Storage.Read that ends with a function when it reaches a key.
func failAt(key string, end func(call readCall, item clusterkit.Item) error) func(readCall) error {
	return func(call readCall) error {
		var reached *clusterkit.Item
		err := call.disk(func(item clusterkit.Item) bool {
			if item.Key == key {
				reached = &item
			}
			return reached == nil && call.yield(item)
		})
		if reached == nil {
			return err
		}
		return end(call, *reached)
	}
}

func TestScanMakesAPrimaryThatCannotReadStepDown(t *testing.T) {
	for _, fault := range []string{"one item fails", "all reads hang"} {
		t.Run(fault, func(t *testing.T) {
			var hook readHook
			inWorld(t, setup{prepare: hook.prepare}, func(w *world) {
				primary, second, _ := w.roles()
				w.fill(200)
				w.disk(primary).set(diskFault{readHangs: fault == "all reads hang"})
				hook.set(func(call readCall) error {
					if call.node != primary {
						return call.disk(call.yield)
					}
					return failAt(keyOf(100), func(readCall, clusterkit.Item) error { return errors.New("bad sector") })(call)
				})
				w.expectKeys(w.scanAll(second), keysBetween(0, 200)...)
			})
		})
	}
}

func TestScanAcceptsAStorageThatStopsEarlyAndTakesOnlyText(t *testing.T) {
	var hook readHook
	inWorld(t, setup{partitions: 2, prepare: hook.prepare}, func(w *world) {
		w.fill(300)
		hook.set(func(call readCall) error {
			if strings.Contains(call.after, "\x00") || !utf8.ValidString(call.after) {
				return errors.New("invalid byte sequence")
			}
			return call.disk(func(item clusterkit.Item) bool {
				call.yield(item)
				return false
			})
		})
		w.expectKeys(w.db("node-1").Scan(w.t.Context(), clusterkit.Range{Prefix: "key-", After: keyOf(9)}), keysBetween(10, 300)...)
	})
}

func TestScanLeavesOutAKeyInTheWrongPartition(t *testing.T) {
	inWorld(t, setup{nodes: 1, partitions: 2}, func(w *world) {
		for _, p := range w.Map().Partitions {
			w.disk("node-1").put(p.ID, clusterkit.Item{Key: "key", Version: clusterkit.Version{Counter: 1}})
		}
		w.expectKeys(w.scanAll("node-1"), "key")
	})
}
