package db_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/db"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
)

func TestReplicasConvergeAfterThePrimaryDiesDuringAWrite(t *testing.T) {
	// Each digit says whether a node has the write: the primary, and then the replicas.
	for _, reached := range []string{"100", "010", "001", "011"} {
		t.Run(reached, func(t *testing.T) {
			inWorld(t, setup{}, func(w *world) {
				primary, second, third := w.roles()
				w.must(w.put(primary, "key", "old"))
				for i, id := range []string{primary, second, third} {
					w.disk(id).set(diskFault{full: reached[i] == '0'})
				}
				items := []clusterkit.Item{{Key: "key", Value: []byte("new")}, {Key: "added", Value: []byte("new")}}
				write := background(func() error { return w.db(second).Write(w.t.Context(), items...) })
				<-time.After(10 * time.Millisecond)
				var early clusterkit.Item
				read := background(func() (err error) {
					early, _, err = w.db(third).Read(w.t.Context(), "key")
					return err
				})
				<-time.After(10 * time.Millisecond)
				w.Kill(primary)
				w.setDisks(diskFault{})
				w.fails(write(), clusterkit.ErrUnknown, "")
				w.must(read())
				w.expectEqual(allKeys)

				w.Restart(primary)
				w.settle()
				for _, to := range []string{primary, second, third} {
					w.movePrimary(to)
					w.expect(to, "key", string(early.Value))
				}
			})
		})
	}
}

func TestANewPrimaryServesNoReadBeforeItHasAskedItsReplicas(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, third := w.roles()
		w.must(w.put(primary, "key", "old"))
		slow, elected := max(second, third), min(second, third)
		w.disk(slow).set(diskFault{hangs: true})
		write := background(func() error { return w.put(primary, "key", "new") })
		<-time.After(10 * time.Millisecond)
		w.Kill(primary)
		w.fails(write(), clusterkit.ErrUnknown, "")
		w.expect(elected, "key", "new")
		if difference := w.difference(allKeys); difference != "" {
			w.t.Errorf("another failover would undo the read: %s", difference)
		}
	})
}

// beforeNextRead lets the next Read on any node first call the function that onRead has then.
func beforeNextRead(onRead *atomic.Pointer[func()]) func(*world, *clusterkit.ClusterKit, *clusterkit.Storage) bool {
	return func(_ *world, _ *clusterkit.ClusterKit, s *clusterkit.Storage) bool {
		read := s.Read
		s.Read = func(ctx context.Context, id, after string, limit int, yield func(clusterkit.Item) bool) error {
			if f := onRead.Swap(nil); f != nil {
				(*f)()
			}
			return read(ctx, id, after, limit, yield)
		}
		return true
	}
}

func TestAPrimaryThatLosesItsLeaseDuringAReadDiscardsTheValue(t *testing.T) {
	var onRead atomic.Pointer[func()]
	inWorld(t, setup{prepare: beforeNextRead(&onRead)}, func(w *world) {
		primary, _, _ := w.roles()
		w.must(w.put(primary, "key", "old"))
		w.Isolate(primary)
		onRead.Store(new(func() { w.Clock(primary).Advance(time.Minute) }))
		_, _, err := w.db(primary).Read(w.t.Context(), "key")
		w.fails(err, clusterkit.ErrUnavailable, "")
	})
}

func TestAReplicaRejectsADelayedRequest(t *testing.T) {
	inWorld(t, setup{dropsTombstones: true}, func(w *world) {
		primary, second, _ := w.roles()
		w.must(w.put(primary, "key", "old"))
		version := appdata.Version(w.disk(second).items(only)[0].Version)
		w.must(w.db(primary).Write(w.t.Context(), clusterkit.Item{Key: "key", Deleted: true}))

		member, _ := w.Map().Partitions[0].MemberOf(second)
		delayed := follower.Request{Op: follower.OpStore, Member: member, Sequence: version, Items: []appdata.Item{{Key: "key", Version: version}}}
		body, err := follower.Encoding[follower.Request]().Encode(delayed)
		w.must(err)
		req := httptest.NewRequest(http.MethodPost, "/clusterkit/replica", bytes.NewReader(body))
		req.Header.Set(peer.ClusterHeader, w.Map().ClusterUUID)
		response := httptest.NewRecorder()
		w.Node(second).Handler().ServeHTTP(response, req)
		if !strings.Contains(response.Body.String(), "overtaken") {
			w.t.Errorf("the response is %d %q", response.Code, response.Body)
		}
		w.settle()
	})
}

func TestANodeThatWasDownBringsNoDeletedKeyBack(t *testing.T) {
	inWorld(t, setup{dropsTombstones: true}, func(w *world) {
		primary, second, _ := w.roles()
		w.fill(1500)
		w.Stop(primary)
		var deletions []clusterkit.Item
		for i := 10; i < 1500; i++ {
			deletions = append(deletions, clusterkit.Item{Key: keyOf(i), Deleted: true})
		}
		w.must(w.db(second).Write(w.t.Context(), deletions...))
		w.Restart(primary)
		w.settle()
		w.expectFilled(10)
		if held := len(w.disk(primary).items(only)); held != 10 {
			w.t.Errorf("the node has %d items", held)
		}
	})
}

// replicate writes as an application with its own transport does.
func (w *world) replicate(ctx context.Context, key, value string) error {
	ck := w.Node(w.WaitPrimary(key))
	p, err := ck.GetPartition(key)
	if err != nil {
		return err
	}
	return ck.Replicate(ctx, p, func(ctx context.Context, node *clusterkit.Node, version clusterkit.Version) error {
		return w.diskOf(node.Store).storage().Store(ctx, p.ID, []clusterkit.Item{{Key: key, Value: []byte(value), Version: version}})
	})
}

func withoutDB(*world, *clusterkit.ClusterKit, *clusterkit.Storage) bool { return false }

func TestAnApplicationMovesFromReplicateToADBNodeByNode(t *testing.T) {
	upgraded := false
	prepare := func(*world, *clusterkit.ClusterKit, *clusterkit.Storage) bool { return upgraded }
	inWorld(t, setup{partitions: 3, volatile: true, prepare: prepare}, func(w *world) {
		upgraded = true
		for i, id := range w.IDs() {
			w.must(w.replicate(w.t.Context(), keyOf(i), keyOf(i)))
			w.Stop(id)
			w.Restart(id)
			w.settle()
			if i == 0 {
				w.fails(w.put(id, "early", ""), clusterkit.ErrUnavailable, "call NewDB on all")
			}
		}
		w.expectFilled(3)
		w.must(w.put("node-1", keyOf(0), "from the DB"))
		w.must(w.replicate(w.t.Context(), keyOf(0), "from Replicate"))
		w.expect("node-2", keyOf(0), "from Replicate")
	})
}

// verify returns the report of each node, and whether all were equal.
func (w *world) verify(nodeID string) (byNode map[string]string, ok bool) {
	w.t.Helper()
	status, body := w.request(http.MethodPost, nodeID, "/clusterkit/verify?partition="+only)
	if status != http.StatusOK {
		w.t.Fatal(body)
	}
	var report db.VerifyReport
	w.must(json.Unmarshal([]byte(body), &report))
	byNode = map[string]string{}
	for _, r := range report.Replicas {
		byNode[r.Node] = fmt.Sprint(r.State, ": ", r.Detail)
	}
	return byNode, report.OK
}

func TestVerifyRepairsAnyReplica(t *testing.T) {
	for _, s := range []setup{{}, {prepare: withoutDB}} {
		inWorld(t, s, func(w *world) {
			primary, second, third := w.roles()
			expect := func(nodeID, want string) {
				w.t.Helper()
				if got, ok := w.verify(third); !strings.Contains(got[nodeID], want) || ok != (want == "ok: ") {
					w.t.Fatalf("%s should be %q: %q", nodeID, want, got)
				}
			}
			for i := range 120 {
				w.must(w.replicate(w.t.Context(), keyOf(i), keyOf(i)))
			}
			corrupt := func(nodeID string) {
				item := w.disk(nodeID).items(only)[7]
				item.Value = []byte(nodeID)
				w.disk(nodeID).put(only, item)
			}
			w.must(w.disk(primary).drop(w.t.Context(), only))
			expect(primary, "repaired 120 of 120")
			corrupt(primary)
			expect(primary, `repaired 1 of 1 differing keys, such as "key-00007"`)
			w.disk(second).put(only, clusterkit.Item{Key: keyOf(9), Deleted: true, Version: clusterkit.Version{Epoch: w.Map().Partitions[0].Epoch, Counter: 100}})
			expect(third, "repaired 1 of 1")
			w.expectEqual(allKeys)

			// Neither a dropped tombstone nor a write in flight is a difference.
			w.disk(second).put(only, clusterkit.Item{Key: "removed", Deleted: true, Version: clusterkit.Version{Counter: 1}})
			w.disk(second).set(diskFault{delay: 300 * time.Millisecond})
			write := background(func() error { return w.replicate(w.t.Context(), "late", "value") })
			<-time.After(100 * time.Millisecond)
			expect(second, "ok: ")
			w.must(write())

			corrupt(second)
			corrupt(third)
			expect(third, "none has a majority")
			w.disk(second).set(diskFault{unreadable: true})
			expect(second, "damaged: Storage.Read: input/output error")
		})
	}
}

func TestACatchUpDoesNotSpreadTheCorruptionOfAPrimary(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, _ := w.roles()
		w.fill(20)
		w.Stop(second)
		w.must(w.disk(primary).drop(w.t.Context(), only))
		w.Restart(second)
		w.settle()
		w.expectFilled(20)
	})
}

func TestVerifyReplacesAReplicaWithACorruptVersion(t *testing.T) {
	for _, s := range []setup{{}, {prepare: withoutDB}} {
		inWorld(t, s, func(w *world) {
			primary, second, third := w.roles()
			for _, corrupt := range []string{second, primary} {
				w.must(w.replicate(w.t.Context(), "key", corrupt))
				w.disk(corrupt).put(only, clusterkit.Item{Key: "key", Version: clusterkit.Version{Epoch: 1 << 40}})
				if got, _ := w.verify(third); !strings.Contains(got[corrupt], "impossible version") {
					w.t.Fatal(got)
				}
				w.settle()
				if held := w.disk(corrupt).items(only); string(held[0].Value) != corrupt {
					w.t.Errorf("the replica has %v", held)
				}
			}
		})
	}
}

// The learner drops the tombstone, and then copies the value that the primary has not deleted yet.
func TestACopyDoesNotUndoADeletionInFlight(t *testing.T) {
	var onRead atomic.Pointer[func()]
	inWorld(t, setup{nodes: 1, dropsTombstones: true, prepare: beforeNextRead(&onRead)}, func(w *world) {
		w.fill(1)
		// The first deletion of a cluster waits for Raft, and would come too late.
		w.must(w.db("node-1").Write(w.t.Context(), clusterkit.Item{Key: "first", Deleted: true}))
		w.disk("node-1").set(diskFault{delay: time.Second})
		w.Eventually("the lease", w.Add("node-2").HoldsLease) // a node also reads its storage before it joins
		deleted := make(chan error, 1)
		onRead.Store(new(func() {
			go func() { deleted <- w.db("node-1").Write(w.t.Context(), clusterkit.Item{Key: keyOf(0), Deleted: true}) }()
			<-time.After(10 * time.Millisecond)
		}))
		w.must(<-deleted)
		w.settle()
	})
}
