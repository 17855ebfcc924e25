package replica_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func TestEveryNodeTakesEveryKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 4, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		for id, writer := range nodes {
			for i := range 8 {
				writer.Set(fmt.Sprintf("%s/%d", id, i), "by "+id)
			}
		}
		for _, reader := range nodes {
			for id := range nodes {
				for i := range 8 {
					reader.Want(fmt.Sprintf("%s/%d", id, i), "by "+id)
				}
			}
		}
		nodes["a"].Delete("b/3")
		nodes["a"].Delete("never written")
		nodes["b"].Set("c/1", "again")
		for _, reader := range nodes {
			reader.WantAbsent("b/3")
			reader.WantAbsent("never written")
			reader.Want("c/1", "again")
		}
	})
}

func TestNodeReturnsAndCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 4, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		for i := range 20 {
			nodes["b"].Set(fmt.Sprintf("before %d", i), "1")
		}
		nodes["a"].Kill()
		c.Depose("a")
		nodes["b"].Set("before 0", "2")
		c.WaitInSync(t, 2)
		for i := range 20 {
			nodes["c"].Set(fmt.Sprintf("after %d", i), "3")
		}
		nodes["c"].Delete("before 1")
		nodes["a"].Start()
		c.WaitInSync(t, 3)
		c.Elect(t, "a") // so that a reads its own data
		for i := range 20 {
			nodes["a"].Want(fmt.Sprintf("after %d", i), "3")
		}
		for i := 2; i < 20; i++ {
			nodes["b"].Want(fmt.Sprintf("before %d", i), "1")
		}
		nodes["b"].Want("before 0", "2")
		nodes["b"].WantAbsent("before 1")
		nodes["c"].Set("at last", "4")
	})
}

func TestEverythingIsThereAfterAPowerCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 4, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		for i := range 30 {
			nodes["a"].Set(fmt.Sprint(i), "kept")
		}
		nodes["a"].Delete("7")
		for _, p := range nodes {
			p.Kill()
		}
		for _, p := range nodes {
			p.Start()
		}
		c.Elect(t, "c")
		for i := range 30 {
			if i != 7 {
				nodes["b"].Want(fmt.Sprint(i), "kept")
			}
		}
		nodes["b"].WantAbsent("7")
	})
}

// Without its lease, a primary asks its peers. If another primary was elected
// meanwhile, it does not answer.
func TestReadsWithoutALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["a"].Set("key", "old")
		for _, p := range nodes {
			p.Cluster.LeaseExpired.Store(true)
		}
		nodes["b"].Want("key", "old")

		m, _ := c.Current()
		nodes["a"].Cluster.Frozen.Store(m)
		nodes["a"].Deafen()
		c.UpdatePartitions(func(p *clusterkit.Partition) bool {
			p.Primary, p.Epoch, p.InSync = "b", p.Epoch+1, []clusterkit.Member{storetest.MemberOn("b", 1), storetest.MemberOn("c", 1)}
			return true
		})
		nodes["b"].Set("key", "new")
		if got, err := nodes["a"].Request(t.Context(), http.MethodGet, "key", ""); err == nil {
			t.Errorf("the deposed primary answers %q", got)
		}
		nodes["c"].Want("key", "new")
	})
}

func TestWritesWithoutEnoughReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["c"].Kill()
		c.Depose("c")
		c.WaitInSync(t, 2) // the dead member leaves the in-sync set
		nodes["a"].Set("key", "old")
		nodes["b"].Kill()
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		if _, err := storetest.Set(ctx, nodes["a"].Batches, []byte("key"), []byte("new")); !errors.Is(err, api.ErrOutcomeUnknown) {
			t.Fatalf("a write that was begun: %v, want that its outcome is unknown", err)
		}
		nodes["a"].Want("key", "old") // the write is not committed yet
		nodes["b"].Start()
		nodes["a"].Set("other", "value")
		nodes["a"].Want("key", "new") // now it is committed
	})
}

// writeAll writes through every node until stop is called. No write may fail.
func writeAll(t *testing.T, nodes map[string]*storetest.Node) (stop func()) {
	done := make(chan struct{})
	var writers sync.WaitGroup
	for id, p := range nodes {
		p.Disk.SetDelay(writePause) // so writes are always in flight, and few
		writers.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-done:
					return
				default:
				}
				if _, err := p.Request(t.Context(), http.MethodPut, fmt.Sprintf("%s/%d", id, i%10), "value"); err != nil {
					t.Errorf("a write during the hand-over: %v", err)
					return
				}
			}
		})
	}
	return func() {
		close(done)
		writers.Wait()
	}
}

// A write sends to the peers under the locks of replicas, while new maps change
// the set of peers. This must not deadlock.
func TestWritesWhileMapsCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 4, "a", "b", "c")
		c.KeepInSync.Store(true)
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["a"].Set("0", "0")
		done, written := make(chan struct{}), make(chan struct{})
		var writers sync.WaitGroup
		for id, p := range nodes {
			for i := range 4 {
				writers.Go(func() {
					for ctx := storetest.Context(t); ; {
						if _, err := storetest.Set(ctx, p.Batches, []byte(fmt.Sprintf("%s/%d", id, i)), []byte("value")); err != nil {
							t.Errorf("a write while maps come: %v", err)
						}
						select {
						case written <- struct{}{}:
						case <-done:
							return
						}
					}
				})
			}
		}
		for range 50 {
			c.Update(func(m *clusterkit.Map) {
				if m.Node("d") == nil {
					m.Nodes = append(m.Nodes, clusterkit.Node{ID: "d", Store: "disk-d", IP: nodes["a"].Addr})
				} else {
					m.Nodes = slices.DeleteFunc(m.Nodes, func(n clusterkit.Node) bool { return n.ID == "d" })
				}
			})
			for range 2 * 4 * len(nodes) {
				select {
				case <-written:
				case <-time.After(await.Timeout):
					t.Fatal("nothing is written any more")
				}
			}
		}
		close(done)
		writers.Wait()
		nodes["b"].Want("c/3", "value")
	})
}

// The map asks for another primary. The role moves there without a failed
// request.
func TestHandOverUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 2, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["c"].Set("0", "0")
		stop := writeAll(t, nodes)
		for _, to := range []string{"c", "b"} {
			c.UpdatePartitions(func(p *clusterkit.Partition) bool {
				p.Desired = []string{to, "a", "b", "c"}
				return true
			})
			c.WaitFor(t, "the primaries move to "+to, func(m *clusterkit.Map) bool {
				return m.Partitions[0].Primary == to && m.Partitions[1].Primary == to
			})
		}
		stop()
		nodes["a"].Want("0", "0")
	})
}

// A node that is about to stop hands its primaries over and leaves the in-sync
// sets. No request fails.
func TestStoppingNodeStandsAside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 4, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["b"].Set("0", "0")
		stop := writeAll(t, nodes)
		needed := func(id string) (n int) {
			m, _ := c.Current()
			for _, p := range m.Partitions {
				if p.Primary == id || slices.Contains(p.InSync, storetest.MemberOn(id, 1)) {
					n++
				}
			}
			return n
		}
		for i, id := range []string{"a", "b"} {
			c.Update(func(m *clusterkit.Map) { m.Nodes = slices.Clone(m.Nodes); m.Nodes[i].Stopping = true })
			if err := nodes[id].Core.Engine.HandOver(storetest.Context(t)); err != nil {
				t.Fatal(err)
			}
			if n := needed(id); n > 0 {
				t.Fatalf("%d partitions still need %s", n, id)
			}
			c.Update(func(m *clusterkit.Map) { m.Nodes = slices.Clone(m.Nodes); m.Nodes[i].Stopping = false })
			c.WaitInSync(t, 3)
		}
		stop()
		nodes["c"].Want("0", "0")
	})
}

// A copy with a new assignment starts empty and then copies all data.
func TestReleasedCopyIsMadeAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["a"].Set("key", "1")
		c.UpdatePartitions(func(p *clusterkit.Partition) bool {
			p.Members = []clusterkit.Member{storetest.MemberOn("a", 1), storetest.MemberOn("b", 1)}
			p.InSync = p.Members
			return true
		})
		nodes["a"].Set("key", "2")
		c.UpdatePartitions(func(p *clusterkit.Partition) bool {
			p.Members = append(p.Members[:2:2], storetest.MemberOn("c", 2))
			return true
		})
		c.WaitInSync(t, 3)
		c.Elect(t, "c")
		nodes["c"].Want("key", "2")
	})
}

// When a node starts, Raft replays old maps. They must not make the node
// release copies that were assigned later.
func TestMapsOfThePastReleaseNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		m, _ := c.Current()
		past := *m
		past.Partitions = slices.Clone(m.Partitions)
		past.Partitions[0].Version = 0
		past.Partitions[0].Members = []clusterkit.Member{storetest.MemberOn("a", 1), storetest.MemberOn("b", 1)}
		past.Partitions[0].InSync = past.Partitions[0].Members
		nodes["a"].Set("key", "value")
		for _, p := range nodes {
			p.Kill()
		}
		nodes["c"].Cluster.Past = []*clusterkit.Map{&past, &past}
		nodes["c"].Start()
		nodes["b"].Start()
		c.Elect(t, "c")
		nodes["a"].Start()
		nodes["c"].Want("key", "value")
	})
}

func TestDiskThatMustNotTakePart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a")
		a := storetest.NewNode(t, c, "a")
		a.Start()
		a.Set("key", "value")
		a.Kill()

		stranger := c.Handle("b")
		if n, err := core.Open(stranger, a.Options()); !errors.Is(err, storage.ErrOtherStore) {
			t.Errorf("opened by another store: %v, %v", n, err)
		}
	})
}

func TestHeadOfAStoredValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a")
		a := storetest.NewNode(t, c, "a")
		a.Start()
		a.Set("k", strings.Repeat("v", 1000))
		a.WaitApplied()
		a.Core.Replicas.SlowStorage()
		a.Redis().Want("1000 1 1001", "STRLEN k", "EXISTS k", "APPEND k w")
	})
}
