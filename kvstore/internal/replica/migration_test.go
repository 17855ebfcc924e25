package replica_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

const (
	largeItems = 600
	largeBytes = 4 << 10
)

func large(i int) []byte { return bytes.Repeat([]byte{byte(i)}, largeBytes) }

func pause(c *storetest.Control, paused bool) {
	c.Update(func(m *clusterkit.Map) { m.Paused = paused })
}

// A copy continues where it was after a pause, a kill of its target and a
// broken connection.
func TestCopiesGoOnWhereTheyWere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := withoutLogOf(t, largeItems, large)
		// Both have the data, and either can be the source.
		givenBy := map[string]*atomic.Int64{"a": {}, "b": {}}
		for _, id := range []string{"a", "b"} {
			nodes[id].WrapSnapshots = func(next http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					next.ServeHTTP(&countingWriter{w, givenBy[id]}, r)
				})
			}
			nodes[id].Start()
		}
		nodes["a"].Throttle(1 << 20)
		target := nodes["c"]
		target.Start()
		await.True(t, "half of it is there", func() bool { return target.Migration().Bytes > largeItems*largeBytes/2 })
		pause(c, true)
		await.True(t, "the copy is paused", func() bool { return strings.Contains(target.Migration().Waiting, "paused") })
		var durable uint64
		await.True(t, "what was copied is durable", func() bool {
			<-time.After(time.Second) // each check opens a copy of the storage
			durable = unfinished(t, target)
			return durable > largeItems*largeBytes/2
		})
		paused := target.Migration()
		given := givenBy[paused.Source]
		if given == nil || given.Load() < largeItems*largeBytes/2 {
			t.Fatalf("the copy is shown with a source that has not sent it: %+v", paused)
		}
		if paused.Phase != "waiting" || paused.Total < largeItems*largeBytes || paused.Bytes >= paused.Total {
			t.Errorf("the copy is shown as %+v", paused)
		}

		crashed := readImage(t, target.Dir)
		target.Kill()
		noError(t, os.RemoveAll(target.Dir))
		crashed.writeTo(t, target.Dir)
		before := given.Load()
		target.Start()
		await.True(t, "it waits for the end of the pause", func() bool { return strings.Contains(target.Migration().Waiting, "paused") })
		nodes["a"].Throttle(0)
		pause(c, false)
		c.WaitInSync(t, 3)
		if rest := given.Load() - before; rest > int64(largeItems*(largeBytes+100)-durable) {
			t.Errorf("%d bytes were given after the kill, with %d of %d there already", rest, durable, largeItems*largeBytes)
		}
		if got := uint64(target.Metric("kvstore_migration_resumed_bytes_total", "")); got < durable {
			t.Errorf("it went on behind %d bytes, %d were durable", got, durable)
		}
		c.Elect(t, "c")
		storetest.WantFilledWith(t, target, largeItems, large)
		await.True(t, "the source holds nothing any more", func() bool { return len(nodes["a"].Migrations.Migrations().Giving) == 0 })
	})
}

// unfinished returns how many bytes of an unfinished copy would be on the disk
// of a node after a crash now.
func unfinished(t *testing.T, p *storetest.Node) uint64 {
	t.Helper()
	dir := testdisk.TempDir(t)
	readImage(t, p.Dir).matching("data").writeTo(t, dir)
	store, err := storage.Open(storetest.StorageOptions(dir, p.ID))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = store.Close() }()
	l, err := store.Resume(0)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Abort()
	return l.Loaded().Bytes
}

// countingWriter counts the bytes that are written to it.
type countingWriter struct {
	http.ResponseWriter
	sent *atomic.Int64
}

func (w *countingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *countingWriter) Write(p []byte) (int, error) {
	w.sent.Add(int64(len(p)))
	return w.ResponseWriter.Write(p)
}

// When the source restarts, its snapshot is gone and the copy starts from the
// beginning. When the source does not return, the copy uses another source.
func TestCopiesSurviveTheirSource(t *testing.T) {
	need.Time(t)
	for _, dies := range []bool{false, true} {
		t.Run(fmt.Sprintf("dies=%v", dies), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, nodes := withoutLogOf(t, largeItems, large)
				for _, id := range []string{"a", "b"} {
					nodes[id].Start()
				}
				nodes["b"].Throttle(1 << 20)
				nodes["c"].Start()
				await.True(t, "a part is there", func() bool { return nodes["c"].Migration().Bytes > 0 })
				nodes["a"].Kill()
				c.Depose("a")
				if !dies {
					nodes["a"].Start()
				}
				nodes["b"].Throttle(0)
				c.WaitFor(t, "c is in sync", func(m *clusterkit.Map) bool { return m.Partitions[0].IsInSync(storetest.MemberOn("c", 1)) })
				c.Elect(t, "c")
				storetest.WantFilledWith(t, nodes["b"], largeItems, large)
			})
		})
	}
}

// Writes that arrive during a copy are in the copy.
func TestCopiesUnderWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := withoutLogOf(t, largeItems, large)
		for _, id := range []string{"a", "b"} {
			nodes[id].Start()
		}
		nodes["a"].Throttle(2 << 20)
		nodes["c"].Start()
		stop := make(chan struct{})
		var writers sync.WaitGroup
		var last [3]int
		for w := range last {
			writers.Go(func() {
				for i := 1; ; i++ {
					select {
					case <-stop:
						return
					case <-time.After(writePause):
					}
					if _, err := nodes["b"].Request(t.Context(), http.MethodPut, fmt.Sprint("old ", w*100), fmt.Sprint("new ", i)); err != nil {
						t.Errorf("a write during the copy: %v", err)
						return
					}
					last[w] = i
				}
			})
		}
		c.WaitInSync(t, 3)
		close(stop)
		writers.Wait()
		c.Elect(t, "c")
		storetest.WantFilledWith(t, nodes["c"], largeItems, func(i int) []byte {
			if i%100 == 0 && i/100 < len(last) {
				return fmt.Append(nil, "new ", last[i/100])
			}
			return large(i)
		})
	})
}

// A cancelled copy leaves nothing behind, neither on its target nor on its
// source.
func TestCopiesThatAreNotWantedEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := withoutLogOf(t, largeItems, large)
		for _, id := range []string{"a", "b"} {
			nodes[id].Start()
		}
		nodes["a"].Throttle(1 << 20)
		nodes["c"].Start()
		await.True(t, "a part is there", func() bool { return nodes["c"].Migration().Bytes > 0 })
		c.UpdatePartitions(func(p *clusterkit.Partition) bool {
			p.Members = []clusterkit.Member{storetest.MemberOn("a", 1), storetest.MemberOn("b", 1)}
			return true
		})
		await.True(t, "nothing is left of it", func() bool {
			return len(nodes["c"].Migrations.Migrations().Migrations) == 0 && len(nodes["a"].Migrations.Migrations().Giving) == 0 &&
				nodes["c"].Migrations.Migrations().Garbage.Copies == 0
		})
	})
}

// Damage on the disk of the source is detected. The copy is refused, and the
// partition is copied from another node.
func TestDamagedSourcesAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := withoutLog(t)
		nodes["a"].Damage(storetest.FilledValue)
		for _, id := range []string{"a", "b", "c"} {
			nodes[id].Start()
		}
		nodes["a"].WaitRepaired()
		c.WaitInSync(t, 3)
		c.Elect(t, "c")
		storetest.WantFilled(t, nodes["c"])
	})
}
