package replica_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// The log of a copy matches the primary's, but its data differ. The copy is
// rebuilt before it may join the in-sync set.
func TestCopyThatDiffersIsMadeAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := withoutLog(t)
		storetest.FillBut(t, nodes["c"], "old 250")
		for _, p := range nodes {
			p.Start()
		}
		nodes["b"].Set("new", "1")
		c.WaitRebuilt(t, "c")
		if n := nodes["a"].Metric("kvstore_copy_comparisons_total", "different"); n != 1 {
			t.Errorf("the primary has found %v copies different, want 1", n)
		}
		nodes["b"].Set("newer", "2")
		wantKept(t, c, nodes["c"]) // it is not rebuilt a second time
	})
}

// While no digests are available, the copy does not join the in-sync set.
// Writes continue.
func TestCopyIsNotInSyncUncompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := withoutLog(t)
		var asked atomic.Int32
		var open atomic.Bool
		nodes["c"].WrapCopies = func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				asked.Add(1)
				if !open.Load() {
					http.Error(w, "not now", http.StatusServiceUnavailable)
					return
				}
				next.ServeHTTP(w, r)
			})
		}
		for _, id := range []string{"a", "b", "c"} {
			nodes[id].Start()
		}
		writes := 0
		await.True(t, "the primary has asked five times", func() bool {
			nodes["b"].Set(fmt.Sprint("meanwhile ", writes), "1")
			writes++
			return asked.Load() >= 5
		})
		m, _ := c.Current()
		if n := len(m.Partitions[0].InSync); n != 2 {
			t.Errorf("%d copies are in-sync, of which only two were ever compared", n)
		}
		open.Store(true)
		c.WaitInSync(t, 3)
		if n := nodes["a"].Metric("kvstore_copy_comparisons_total", "equal"); n != 1 {
			t.Errorf("the primary has found %v copies equal, want 1", n)
		}
		c.Elect(t, "c")
		storetest.WantFilled(t, nodes["c"])
		nodes["c"].Want("meanwhile 0", "1")
	})
}

// A partition has lost too many copies and cannot commit. One of them returns. Writes go on
// at once, although the last one before is not due in the storage yet.
func TestCopyIsComparedWhileWritesWaitForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := map[string]*storetest.Node{}
		for _, id := range []string{"a", "b", "c"} {
			nodes[id] = storetest.NewNode(t, c, id)
			nodes[id].StoreAfter = time.Hour
			nodes[id].Start()
		}
		overwrite(nodes["a"], "key", "1")
		nodes["c"].Kill()
		c.WaitInSync(t, 2)
		overwrite(nodes["a"], "key", "2")
		nodes["b"].Kill()
		nodes["c"].Start()
		overwrite(nodes["a"], "key", "3")
		nodes["a"].Want("key", "3")
	})
}

func TestQuestionsAboutCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a")
		a := storetest.NewNode(t, c, "a")
		a.Start()
		a.Set("key", "value")
		m, _ := c.Current()
		const self = `"partition":0,"member":{"Node":"a","Store":"disk-a","Incarnation":1}`
		for _, tc := range []struct {
			cluster, path, body string
			status              int
		}{
			{"", "digest", `{` + self + `,"at":1}`, http.StatusForbidden},
			{"another", "digest", `{` + self + `,"at":1}`, http.StatusForbidden},
			{m.ClusterUUID, "digest", `{` + self + `,"at":1}`, http.StatusOK},
			{m.ClusterUUID, "digest", `{`, http.StatusBadRequest},
			{m.ClusterUUID, "digest", `{"why":"` + strings.Repeat("x", 8<<10) + `"}`, http.StatusBadRequest},
			{m.ClusterUUID, "digest", `{"partition":7,"at":1}`, http.StatusNotFound},
			{m.ClusterUUID, "digest", `{"partition":0,"member":{"Node":"a","Store":"disk-a","Incarnation":2},"at":1}`, http.StatusNotFound},
			{m.ClusterUUID, "anything", `{}`, http.StatusNotFound},
			{m.ClusterUUID, "refute", `{`, http.StatusBadRequest},
			{m.ClusterUUID, "refute", `{"partition":7}`, http.StatusNotFound},
			{m.ClusterUUID, "refute", `{` + self + `,"generation":1,"why":"a test"}`, http.StatusConflict}, // it is in sync
		} {
			if got := a.Ask(engine.CopiesPath+tc.path, tc.cluster, tc.body); got != tc.status {
				t.Errorf("cluster %q, %s %.60s: answered %d, want %d", tc.cluster, tc.path, tc.body, got, tc.status)
			}
		}
	})
}

// The storage of a node takes longer for one batch than a comparison waits for a response. Clients keep
// writing, so a comparison that began again at a later entry would never succeed.
func TestLearnerJoinsWhileAStorageIsBehind(t *testing.T) {
	for _, slow := range []string{"a", "c"} {
		t.Run(slow, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, nodes := withoutLog(t)
				var slowed atomic.Bool
				nodes["c"].WrapCopies = func(next http.Handler) http.Handler {
					return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
						if !slowed.Load() {
							http.Error(w, "not yet", http.StatusServiceUnavailable)
							return
						}
						next.ServeHTTP(w, r)
					})
				}
				for _, id := range []string{"a", "b", "c"} {
					nodes[id].Start()
				}
				await.True(t, "the learner has caught up", func() bool {
					return nodes["a"].Metric("kvstore_copy_comparisons_total", "undecided") > 0
				})
				nodes[slow].Disk.SetSyncDelay(12 * time.Second)
				defer nodes[slow].Disk.SetSyncDelay(0)
				for second := 0; ; second++ {
					nodes["b"].Set(fmt.Sprint("meanwhile ", second), strings.Repeat("v", 100))
					if m, _ := c.Current(); len(m.Partitions[0].InSync) == 3 {
						break
					}
					if second == 180 {
						t.Fatal("the learner has not joined")
					}
					<-time.After(time.Second)
					slowed.Store(true)
				}
				verification, err := nodes["a"].Core.Engine.Verify(t.Context(), 0)
				if err != nil || !verification.OK {
					t.Errorf("the verification returns %+v, %v", verification, err)
				}
			})
		})
	}
}
