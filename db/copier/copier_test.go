package copier_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// growing has one partition on all of the nodes, and on the next one that joins.
func growing(nodes int) clustertest.Config {
	return clustertest.Config{Nodes: nodes, Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: nodes + 1}}
}

const slowest = migration.MinBytesPerSecond

func TestACopyContinuesAtItsCursorWhenItsSourceDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const items = 600
		w := newWorld(t, growing(3), nil)
		w.fill(items, 1000)
		w.throttle(slowest)
		w.Add("node-4")
		w.awaitCopied("node-4", items/3)
		source := w.reports("node-4")[0].Source
		w.Kill(source)
		w.WaitFor("the copy", func(m *clusterkit.Map) bool {
			return slices.Contains(clustertest.Nodes(m.Partitions[0].InSync), "node-4")
		})
		if stored, _ := w.disk("node-4").copied(); stored != items {
			t.Errorf("%d items were stored, want each of %d once", stored, items)
		}
		w.Restart(source)
		w.settle()
	})
}

func TestAfterARestartOnlyMissingAndChangedItemsTravel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const items = 3000
		w := newWorld(t, growing(3), nil)
		w.fill(items, 200)
		w.throttle(slowest)
		w.Add("node-4")
		// These keys are before the cursor, and change while the node is down.
		missWrites := func(changed, deleted int) {
			w.Kill("node-4")
			w.mustWrite(clusterkit.Item{Key: keyOf(changed), Value: []byte("changed")})
			w.mustWrite(clusterkit.Item{Key: keyOf(deleted), Deleted: true})
			w.Restart("node-4")
			w.settle()
		}
		w.awaitCopied("node-4", items/2)
		missWrites(1, 2)
		if stored, _ := w.disk("node-4").copied(); stored != items+2 {
			t.Errorf("%d items were stored, want %d and the two writes", stored, items)
		}
		missWrites(3, items-1)
		if stored, _ := w.disk("node-4").copied(); stored != items+4 {
			t.Errorf("a node with a complete copy has received %d items, want two", stored-items-2)
		}
	})
}

func TestCopiesKeepToTheLimitAndReportTheirProgress(t *testing.T) {
	for _, valueBytes := range []int{1000, 400_000} {
		t.Run(fmt.Sprint(valueBytes, " bytes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const limit, size = 256 << 10, 8_000_000
				config := growing(1)
				config.Cluster.PartitionCount = 4
				w := newWorld(t, config, nil)
				w.fill(size/valueBytes, valueBytes)
				w.throttle(limit)
				w.Add("node-2")
				w.Eventually("the first bytes", func() bool {
					return slices.ContainsFunc(w.reports("node-1"), func(r migration.Report) bool { return r.Bytes > 0 })
				})
				began := time.Now()
				<-time.After(5 * time.Second)
				running, rate := 0, 0.0
				for _, r := range w.reports("node-1") {
					if r.Phase != "copying" {
						if !strings.Contains(r.Waiting, "migration limit (2)") {
							t.Errorf("a copy without a slot reports %+v", r)
						}
						continue
					}
					running++
					rate += r.Rate
					total := 0
					for _, item := range w.disk("node-1").items(r.Partition) {
						total += len(item.Key) + len(item.Value)
					}
					if r.Source != "node-1" || r.Bytes == 0 || r.Total != uint64(total) || r.ETA <= 0 {
						t.Errorf("a copy of %d bytes reports %+v", total, r)
					}
				}
				if running != migration.DefaultCopies || math.Abs(rate/limit-1) > 0.2 {
					t.Errorf("%d copies report %.0f bytes per second", running, rate)
				}
				left := size/float64(limit) - 5
				if r := w.moves("node-1").Rebalance; r.TotalCopies != 4 || math.Abs(r.ETA/left-1) > 0.25 || r.Throttle != limit {
					t.Errorf("with about %.0f s left, the rebalance is %+v", left, r)
				}
				w.awaitCopied("node-2", size/valueBytes)
				if rate := size / time.Since(began).Seconds(); math.Abs(rate/limit-1) > 0.05 {
					t.Errorf("the rate was %.0f, and the limit is %d", rate, limit)
				}
				w.settle()
			})
		})
	}
}

func TestOneSourceKeepsToTheLimitForAllTargets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit, items = 256 << 10, 2000
		config := growing(1)
		config.Cluster.ReplicationFactor = 4
		w := newWorld(t, config, nil)
		w.fill(items, 1000)
		w.throttle(limit)
		targets := []string{"node-2", "node-3", "node-4"}
		for _, id := range targets {
			w.Add(id)
		}
		<-time.After(12 * time.Second)
		sum := 0
		for _, id := range targets {
			_, bytes := w.disk(id).copied()
			sum += bytes
		}
		if sum < 8*limit || sum > 12*limit {
			t.Errorf("%d bytes were sent in 12 seconds, at a limit of %d", sum, limit)
		}
		w.settle()
	})
}

func TestPauseHoldsACopyAndCancelDeletesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, clustertest.Config{Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: 2}}, nil)
		w.fill(1000, 1000)
		w.throttle(slowest)
		ck, p := w.Node("node-1"), w.Map().Partitions[0]
		target := slices.DeleteFunc(w.IDs(), func(id string) bool { return slices.Contains(p.Desired, id) })[0]
		_, err := ck.Relocate(t.Context(), 0, clusterkit.Relocation{From: p.Desired[1], To: target})
		w.must(err)
		w.awaitCopied(target, 100)

		w.must(ck.PauseMoves(t.Context()))
		<-time.After(time.Second)
		before, _ := w.disk(target).copied()
		<-time.After(30 * time.Second)
		if after, _ := w.disk(target).copied(); after != before || w.reports("node-1")[0].Waiting != "moves are paused" {
			t.Errorf("%d items came during the pause: %+v", after-before, w.reports("node-1"))
		}
		w.must(ck.ResumeMoves(t.Context()))
		w.awaitCopied(target, before+100)

		w.must(ck.CancelMoves(t.Context()))
		w.Eventually("the deletion of the unfinished copy", func() bool { return len(w.disk(target).items(p.ID)) == 0 })

		// A copy that was lost is made again during the pause.
		w.Kill(p.Desired[1])
		w.Restart(p.Desired[1])
		w.settle()
	})
}

func TestItemsOfManyMegabytesTravelAlone(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		const large = 40 << 20
		w := newWorld(t, growing(1), nil)
		w.fill(3000, 10)
		for i := range 3 {
			w.disk("node-1").put("partition-0", clusterkit.Item{Key: keyOf(2000 + i), Value: make([]byte, large), Version: clusterkit.Version{Epoch: 1}})
		}
		w.Add("node-2")
		w.settle()
		if largest := w.disk("node-2").largest; largest > large+1<<20 {
			t.Errorf("a batch had %d bytes", largest)
		}
	})
}

type yieldFunc = func(clusterkit.Item) bool

func TestABrokenStorageCompletesNoCopyAndIsNamed(t *testing.T) {
	yields := func(keys ...string) func(*clusterkit.Storage) {
		return func(s *clusterkit.Storage) {
			s.Read = func(_ context.Context, _, _ string, _ int, yield yieldFunc) error {
				for _, key := range keys {
					yield(clusterkit.Item{Key: key, Version: clusterkit.Version{Epoch: 1}})
				}
				return nil
			}
		}
	}
	for complaint, breakIt := range map[string]func(*clusterkit.Storage){
		`the key "a" after "b"`: yields("b", "a"),
		`the key "a" after "a"`: yields("a"), // it ignores the cursor
		"an item without a key": yields(""),
		"Storage.Read: no such table": func(s *clusterkit.Storage) {
			s.Read = func(context.Context, string, string, int, yieldFunc) error { return errors.New("no such table") }
		},
		"Storage.Read panicked": func(s *clusterkit.Storage) {
			s.Read = func(context.Context, string, string, int, yieldFunc) error { panic("nil bucket") }
		},
		"without a Version": func(s *clusterkit.Storage) {
			s.Read = func(_ context.Context, _, _ string, _ int, yield yieldFunc) error {
				yield(clusterkit.Item{Key: "a"})
				return nil
			}
		},
		"check that Store commits": func(s *clusterkit.Storage) {
			s.Store = func(context.Context, string, []clusterkit.Item) error { return nil }
		},
		"keep Value, Version and Deleted": func(s *clusterkit.Storage) {
			store := s.Store
			s.Store = func(ctx context.Context, id string, items []clusterkit.Item) error {
				items[0].Value = nil
				return store(ctx, id, items)
			}
		},
		"Storage.Store: disk full": func(s *clusterkit.Storage) {
			s.Store = func(context.Context, string, []clusterkit.Item) error { return errors.New("disk full") }
		},
		"Storage.Store panicked: nil map": func(s *clusterkit.Storage) {
			s.Store = func(context.Context, string, []clusterkit.Item) error { panic("nil map") }
		},
	} {
		t.Run(complaint, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var repaired atomic.Bool
				w := newWorld(t, growing(1), func(_ *clusterkit.ClusterKit, s *clusterkit.Storage) {
					good, broken := *s, *s
					breakIt(&broken)
					current := func() clusterkit.Storage {
						return map[bool]clusterkit.Storage{true: good, false: broken}[repaired.Load()]
					}
					s.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
						return current().Read(ctx, id, after, limit, yield)
					}
					s.Store = func(ctx context.Context, id string, items []clusterkit.Item) error {
						return current().Store(ctx, id, items)
					}
				})
				w.fill(20, 10)
				target := w.Add("node-2")
				w.Eventually("the warning", func() bool { return strings.Contains(strings.Join(target.Warnings(), ""), complaint) })
				if target.IsComplete(&w.Map().Partitions[0], "node-2") {
					t.Error("the copy is complete")
				}
				repaired.Store(true)
				w.WaitHealthy()
			})
		})
	}
}

func TestASourceWhoseReadHangsIsNamedAndReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hanging atomic.Value
		w := newWorld(t, growing(2), func(ck *clusterkit.ClusterKit, s *clusterkit.Storage) {
			read := s.Read
			s.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
				if hanging.Load() == ck.GetMyNodeID() {
					<-ctx.Done()
					return nil // this is not the end of the partition
				}
				return read(ctx, id, after, limit, yield)
			}
		})
		w.fill(100, 10)
		primary := w.Map().Partitions[0].Primary
		hanging.Store(primary)
		target := w.Add("node-3")
		w.Eventually("the reason", func() bool {
			return slices.ContainsFunc(target.Moves(), func(m clusterkit.Move) bool { return strings.Contains(m.Waiting, primary+" has sent nothing") })
		})
		w.settle()
	})
}

// The source reads, loses its copy, and deletes it. What it has read must not pass for the end of the partition.
func TestASourceThatLosesItsCopyDuringAReadSendsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var source atomic.Value
		reading, lost := make(chan struct{}), make(chan struct{})
		w := newWorld(t, growing(2), func(ck *clusterkit.ClusterKit, s *clusterkit.Storage) {
			read := s.Read
			s.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
				if source.CompareAndSwap(ck.GetMyNodeID(), "") {
					close(reading)
					<-lost
					return nil
				}
				return read(ctx, id, after, limit, yield)
			}
		})
		w.fill(100, 10)
		p := w.Map().Partitions[0]
		source.Store(p.Primary)
		w.Add("node-3")
		<-reading
		// The target learns of the loss only after the answer.
		member, _ := p.MemberOf(p.Primary)
		other := slices.DeleteFunc([]string{"node-1", "node-2"}, func(id string) bool { return id == p.Primary })[0]
		w.Stall(w.Leader(), "node-3", 300*time.Millisecond)
		w.must(w.Node(other).RebuildReplica(t.Context(), clusterkit.RebuildReplicaRequest{Epoch: w.Map().Partitions[0].Epoch, Member: member}))
		w.WaitFor("the loss", func(m *clusterkit.Map) bool { return !m.Partitions[0].IsInSync(member) }, p.Primary)
		close(lost)
		w.settle()
	})
}

func TestAPlainHookBesideTheCopierIsAwaitedToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end := make(chan struct{})
		w := newWorld(t, growing(1), func(ck *clusterkit.ClusterKit, _ *clusterkit.Storage) {
			ck.OnPartitionChange(func(_ string, from, to *clusterkit.Node) {
				if from != nil && to.ID == ck.GetMyNodeID() {
					go func() { <-end }()
				}
			})
		})
		w.fill(100, 10)
		target := w.Add("node-2")
		w.awaitCopied("node-2", 100)
		<-time.After(10 * time.Second)
		if target.IsComplete(&w.Map().Partitions[0], "node-2") {
			t.Error("the copy is complete before the hook")
		}
		close(end)
		w.settle()
	})
}

func TestOnlyNodesCanReadPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := growing(1)
		config.Options = func(o *clusterkit.Options) { o.Token, o.Insecure = "the-token-of-an-application", true }
		w := newWorld(t, config, nil)
		w.fill(100, 10)
		w.Add("node-2")
		w.settle()
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://node-1:8080/clusterkit/copy", http.NoBody)
		req.Header.Set("Clusterkit-Cluster", w.Map().ClusterUUID)
		resp, err := w.HTTPClient().Do(req)
		w.must(err)
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusForbidden {
			t.Errorf("a client gets the status %d", resp.StatusCode)
		}
	})
}

func TestAThrottleWithoutEffectIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, growing(1), nil)
		for value, field := range map[string]string{`{"bytes_per_second":5}`: "bytes_per_second is 5", `{"copys":1}`: "copys", `8MiB`: "the throttle"} {
			if err := w.Node("node-1").SetMetadata(t.Context(), migration.OverrideKey, value); err == nil || !strings.Contains(err.Error(), field) {
				t.Errorf("%s: %v", value, err)
			}
		}
	})
}

func TestTheEmptyKeyIsRefusedBeforeItIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, growing(1), nil)
		if _, err := w.Node("node-1").GetPartition(""); err == nil || !strings.Contains(err.Error(), "at least one byte") {
			t.Errorf("the error is %v", err)
		}
	})
}
