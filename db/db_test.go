package db_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestEveryNodeWritesReadsAndDeletes(t *testing.T) {
	inWorld(t, setup{partitions: 2, replicas: 2, token: strings.Repeat("secret", 8)}, func(w *world) {
		for _, id := range w.IDs() {
			for key, value := range map[string]string{"\x00": "zero", "\xff": "\x00\xff", "empty": "", "large": strings.Repeat(id, 20_000)} {
				w.must(w.put(id, key, value))
				if item, found, err := w.db("node-2").Read(w.t.Context(), key); err != nil || !found || string(item.Value) != value {
					w.t.Errorf("%q came back as %.20q, %t, %v", key, item.Value, found, err)
				}
				w.must(w.db(id).Write(w.t.Context(), clusterkit.Item{Key: key, Value: []byte("first")}, clusterkit.Item{Key: key, Deleted: true}))
				if _, found, err := w.db(id).Read(w.t.Context(), key); err != nil || found {
					w.t.Errorf("%q is still there: %v", key, err)
				}
			}
		}
		w.must(w.db("node-1").Write(w.t.Context()))
		w.fill(2500)
		w.expect("node-3", keyOf(2499), keyOf(2499))
		w.settle()

		valid := clusterkit.Item{Key: "valid", Value: []byte("x")}
		w.fails(w.db("node-1").Write(w.t.Context(), valid, clusterkit.Item{}), clusterkit.ErrRefused, "Item.Key is empty")
		w.fails(w.db("node-1").Write(w.t.Context(), valid, clusterkit.Item{Key: "k", Value: make([]byte, 32<<20)}), clusterkit.ErrRefused, "split it")
		w.expect("node-1", "valid", "")
		w.Stop("node-3")
		w.fails(w.put("node-3", "late", ""), clusterkit.ErrUnavailable, "stopped")
	})
}

func TestConcurrentWritesShareCommitsAndABadKeyFailsAlone(t *testing.T) {
	for _, s := range []setup{{}, {partitions: 16, groupCommit: true}} {
		inWorld(t, s, func(w *world) {
			w.fill(200)
			w.setDisks(diskFault{delay: time.Millisecond})
			writeAll := func() error {
				var writers errgroup.Group
				for i := range 64 {
					writers.Go(func() error { return w.put(w.IDs()[i%3], keyOf(i), "new") })
				}
				return writers.Wait()
			}
			_, before := w.disk("node-2").state()
			w.must(writeAll())
			if _, after := w.disk("node-2").state(); after-before > 8 {
				w.t.Errorf("64 writes took %d commits", after-before)
			}

			others := background(writeAll)
			<-time.After(time.Millisecond / 2)
			w.fails(w.put("node-1", poison+"-key", ""), clusterkit.ErrUnknown, "invalid byte in key")
			w.must(others())
			w.fill(200)
			w.must(w.CheckHealthy())
			if health := w.fromAll("/health/detailed"); strings.Contains(health, "is failing") {
				w.t.Errorf("a healthy node is reported: %s", health)
			}
			w.settle()
		})
	}
}

func TestACancelledCallerAbortsNoWriteInFlight(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, third := w.roles()
		for _, caller := range []string{primary, second} {
			w.must(w.put(caller, "key", "old"))
			w.disk(third).set(diskFault{delay: 250 * time.Millisecond})
			write := func(value []byte) error {
				ctx, cancel := context.WithTimeout(w.t.Context(), 50*time.Millisecond)
				defer cancel()
				defer clear(value)
				return w.db(caller).Write(ctx, clusterkit.Item{Key: "key", Value: value})
			}
			w.fails(write([]byte("new")), clusterkit.ErrUnknown, "deadline")
			w.fails(write([]byte("queued")), clusterkit.ErrUnavailable, "earlier write")
			for _, to := range []string{third, second, primary} {
				w.expect(caller, "key", "new")
				w.movePrimary(to)
			}
		}
		w.settle()
	})
}

func TestQueuedWritesHaveBoundedMemory(t *testing.T) {
	need.FullSpeed(t)
	inWorld(t, setup{}, func(w *world) {
		_, second, _ := w.roles()
		w.setDisks(diskFault{hangs: true})
		value := make([]byte, 1<<20)
		var writers sync.WaitGroup
		for range 1000 {
			writers.Go(func() { _ = w.db(second).Write(w.t.Context(), clusterkit.Item{Key: "key", Value: value}) })
		}
		<-time.After(time.Second)
		runtime.GC()
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		if stats.HeapAlloc > 400<<20 {
			w.t.Errorf("writes of 1,000 MiB hold %d MiB on all nodes", stats.HeapAlloc>>20)
		}
		writers.Wait()
	})
}

func appendMark(item clusterkit.Item, _ bool) (clusterkit.Item, error) {
	item.Value = append(item.Value, '|')
	return item, nil
}

func TestUpdatesOfAHotKeyTakeTurnsAndLoseNothing(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, _ := w.roles()
		w.SetDelay(second, primary, 2*time.Millisecond)
		var calls atomic.Int32
		var updaters errgroup.Group
		for i := range 60 {
			updaters.Go(func() error {
				return w.db(w.IDs()[i%3]).Update(w.t.Context(), "key", func(item clusterkit.Item, found bool) (clusterkit.Item, error) {
					if calls.Add(1) == 1 {
						<-time.After(3 * time.Second) // its reservation expires
					}
					return appendMark(item, found)
				})
			})
		}
		w.must(updaters.Wait())
		w.expect(second, "key", strings.Repeat("|", 60))
		if calls.Load() != 61 {
			w.t.Errorf("the function was called %d times, want one retry", calls.Load())
		}

		began := time.Now()
		err := w.db(second).Update(w.t.Context(), "key", func(clusterkit.Item, bool) (clusterkit.Item, error) { return clusterkit.Item{}, io.EOF })
		w.must(w.db(primary).Update(w.t.Context(), "key", appendMark))
		if !errors.Is(err, io.EOF) || time.Since(began) > 100*time.Millisecond {
			w.t.Errorf("an update that gives up returns %v, and holds the key for %s", err, time.Since(began))
		}
		w.expect(second, "key", strings.Repeat("|", 61))
	})
}

func TestAnUpdateConflictsWithAWriteInItsOwnBatch(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, _, _ := w.roles()
		w.must(w.put(primary, "key", "old"))
		w.setDisks(diskFault{delay: 2 * time.Second})
		busy := background(func() error { return w.put(primary, "other", "") })
		<-time.After(time.Millisecond)
		queued := background(func() error { return w.put(primary, "key", "new") })
		<-time.After(time.Millisecond)
		w.must(errors.Join(w.db(primary).Update(w.t.Context(), "key", appendMark), busy(), queued()))
		w.expect(primary, "key", "new|")
	})
}

func TestAHandoverWaitsForTheWriteInFlight(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, _ := w.roles()
		w.setDisks(diskFault{delay: time.Second})
		write := background(func() error { return w.put(primary, "key", "value") })
		<-time.After(10 * time.Millisecond)
		w.movePrimary(second)
		w.must(write())
	})
}

func TestPlannedChangesFailNoWrite(t *testing.T) {
	inWorld(t, setup{partitions: 4}, func(w *world) {
		w.setDisks(diskFault{delay: 40 * time.Millisecond})
		stop := w.keepWriting("node-3")
		w.Add("node-4")
		w.WaitHealthy()
		for _, id := range []string{"node-1", "node-2"} {
			w.Stop(id)
			w.Restart(id)
			w.WaitHealthy()
		}
		w.must(w.Node("node-1").Decommission(w.t.Context(), "node-3"))
		<-w.Node("node-3").Done()
		w.must(w.put("node-3", "last", "request"))
		stop()
		w.Stop("node-3")
		w.settle()
	})
}

func TestAStorageThatWouldLoseWritesAcknowledgesNone(t *testing.T) {
	forgetsToCommit := func(_ *world, _ *clusterkit.ClusterKit, s *clusterkit.Storage) bool {
		s.Store = func(context.Context, string, []clusterkit.Item) error { return nil }
		return true
	}
	inWorld(t, setup{nodes: 1, prepare: forgetsToCommit}, func(w *world) {
		w.fails(w.put("node-1", "key", "value"), clusterkit.ErrUnknown, "check that Store commits")
	})

	ofAnotherCluster := func(w *world, ck *clusterkit.ClusterKit, _ *clusterkit.Storage) bool {
		for i := range 100 {
			w.diskOf(ck.StoreID()).put(only, clusterkit.Item{Key: fmt.Sprint(i), Version: clusterkit.Version{Counter: 1}})
		}
		w.diskOf(ck.StoreID()).put(only, clusterkit.Item{Key: "key", Version: clusterkit.Version{Epoch: 7}})
		return true
	}
	inWorld(t, setup{nodes: 1, prepare: ofAnotherCluster}, func(w *world) {
		w.fails(w.put("node-1", "key", "value"), clusterkit.ErrUnavailable, "min-epoch")
		w.must(w.Node("node-1").RaiseEpochs(w.t.Context(), 8))
		w.must(w.put("node-1", "key", "value"))
		w.expect("node-1", "key", "value")
	})
}
