package db_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// keepPausing pauses a node again and again, until the returned function is called.
func (w *world) keepPausing(nodeID string, paused, running time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	result := background(func() error {
		for ctx.Err() == nil {
			w.Pause(nodeID)
			_ = sleep.For(ctx, paused)
			w.Resume(nodeID)
			_ = sleep.For(ctx, running)
		}
		return nil
	})
	return func() {
		cancel()
		w.must(result())
	}
}

// slowestWrite writes through a node for a while, and returns the longest time that a write has taken.
func (w *world) slowestWrite(nodeID string, d time.Duration) (slowest time.Duration, err error) {
	for i, end := 0, time.Now().Add(d); time.Now().Before(end); i++ {
		began := time.Now()
		if putErr := w.put(nodeID, keyOf(i%50), "value"); putErr != nil {
			err = putErr
		}
		slowest = max(slowest, time.Since(began))
		<-time.After(20 * time.Millisecond)
	}
	return slowest, err
}

func (w *world) leadsAny(observer, nodeID string) bool {
	return slices.ContainsFunc(w.Node(observer).Map().Partitions, func(p clusterkit.Partition) bool { return p.Primary == nodeID })
}

// The Raft leader half works. After ten seconds no write waits for it, however long that lasts.
func TestWritesDoWithoutADegradedNode(t *testing.T) {
	onDisk := func(fault diskFault) func(*world, string) func() {
		return func(w *world, id string) func() {
			w.disk(id).set(fault)
			return func() { w.setDisks(diskFault{}) }
		}
	}
	for reason, degrade := range map[string]func(w *world, nodeID string) (end func()){
		"slow_acknowledgements": onDisk(diskFault{delay: 60 * time.Millisecond}),
		"failing_storage":       onDisk(diskFault{full: true}),
		"repeated_failures":     func(w *world, id string) func() { return w.keepPausing(id, 4*time.Second, 4*time.Second) },
	} {
		t.Run(reason, func(t *testing.T) {
			inWorld(t, setup{partitions: 6, minInSync: 2}, func(w *world) {
				w.fill(50)
				victim := w.Leader()
				other := slices.DeleteFunc(w.IDs(), func(id string) bool { return id == victim })[0]
				end := degrade(w, victim)
				_, _ = w.slowestWrite(other, 10*time.Second) // a hang may fail the writes in flight
				if took, err := w.slowestWrite(other, 27*time.Second); err != nil || took > 30*time.Millisecond {
					w.t.Errorf("a write took %s: %v", took, err)
				}
				if w.leadsAny(other, victim) || w.CurrentLeader() == victim {
					w.t.Errorf("%s still has a role:\n%s", victim, w.Describe())
				}
				_, health := w.request("GET", other, "/health/detailed")
				_, metrics := w.request("GET", other, "/metrics")
				if !strings.Contains(health, victim+" is degraded ("+reason+")") ||
					!strings.Contains(metrics, fmt.Sprintf("clusterkit_degraded_node{degraded_node=%q,reason=%q} 1", victim, reason)) {
					w.t.Errorf("the status or the metric does not name it: %s", health)
				}
				end()
				w.WaitHealthy()
				w.settle()
			})
		})
	}
}

// slowestRead is like slowestWrite, for the keys of fill(50).
func (w *world) slowestRead(nodeID string, d time.Duration) (slowest time.Duration) {
	for i, end := 0, time.Now().Add(d); time.Now().Before(end); i++ {
		began := time.Now()
		w.get(nodeID, keyOf(i%50))
		slowest = max(slowest, time.Since(began))
		<-time.After(20 * time.Millisecond)
	}
	return slowest
}

func TestReadsDoWithoutANodeThatReadsSlowly(t *testing.T) {
	for _, delay := range []time.Duration{40 * time.Millisecond, 400 * time.Millisecond} {
		t.Run(delay.String(), func(t *testing.T) {
			inWorld(t, setup{partitions: 6, minInSync: 2}, func(w *world) {
				w.fill(50)
				w.disk("node-3").set(diskFault{readDelay: delay})
				w.slowestRead("node-2", time.Second)
				w.slowestRead("node-3", 10*time.Second) // the other nodes read their own replicas
				for _, id := range []string{"node-3", "node-1"} {
					if took := w.slowestRead(id, time.Minute); took >= delay {
						w.t.Errorf("a read on %s took %s:\n%s", id, took, w.Describe())
					}
				}
				if _, health := w.request("GET", "node-1", "/health/detailed"); !strings.Contains(health, "node-3 is degraded (slow_reads)") {
					w.t.Errorf("the status does not name it: %s", health)
				}
				w.setDisks(diskFault{})
				w.Eventually("its primaries to return", func() bool { return w.leadsAny("node-1", "node-3") })
				w.settle()
			})
		})
	}
}

func TestReadsThatAreSlowEverywhereDegradeNoNode(t *testing.T) {
	for name, tt := range map[string]struct {
		fault         diskFault
		clients, keys int
	}{
		"equally slow disks": {diskFault{readDelay: 60 * time.Millisecond}, 8, 50},
		"a hot key":          {diskFault{readDelay: 5 * time.Millisecond, readsTakeTurns: true}, 64, 1},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setup{partitions: 6}, func(w *world) {
				w.fill(50)
				w.setDisks(tt.fault)
				w.slowestRead("node-1", 10*time.Second)
				before, end := w.Map().Version, time.Now().Add(20*time.Second)
				var clients sync.WaitGroup
				for range tt.clients {
					clients.Go(func() {
						for i := 0; time.Now().Before(end); i++ {
							w.get("node-1", keyOf(i%tt.keys))
						}
					})
				}
				clients.Wait()
				if w.Map().Version != before || len(w.Node("node-1").SlowNodes()) > 0 {
					w.t.Errorf("the degraded nodes are %v:\n%s", w.Node("node-1").SlowNodes(), w.Describe())
				}
			})
		})
	}
}

func TestNoNodeIsDegradedIfMostAreAsSlow(t *testing.T) {
	inWorld(t, setup{nodes: 4, partitions: 8}, func(w *world) {
		w.setDisks(diskFault{delay: 60 * time.Millisecond})
		w.disk("node-4").set(diskFault{})
		before := w.Map().Version
		_, err := w.slowestWrite("node-1", 30*time.Second)
		w.must(err)
		if w.Map().Version != before || len(w.Node("node-1").SlowNodes()) > 0 {
			w.t.Errorf("the degraded nodes are %v:\n%s", w.Node("node-1").SlowNodes(), w.Describe())
		}
	})
}

// withSlowNode runs a test when node-3 has left all in-sync sets because of its storage.
func withSlowNode(t *testing.T, s setup, test func(w *world)) {
	s.partitions = 6
	inWorld(t, s, func(w *world) {
		w.fill(50)
		w.disk("node-3").set(diskFault{delay: 60 * time.Millisecond})
		_, err := w.slowestWrite("node-1", 10*time.Second)
		w.must(err)
		if count := w.inSyncOn("node-3"); count > 0 {
			w.t.Fatalf("node-3 is in sync for %d partitions", count)
		}
		test(w)
	})
}

func TestADegradedNodeReturnsWhenItIsNeeded(t *testing.T) {
	for name, fail := range map[string]func(*world){
		"another node dies":    func(w *world) { w.Kill("node-2") },
		"another disk is full": func(w *world) { w.disk("node-2").set(diskFault{full: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			withSlowNode(t, setup{minInSync: 2}, func(w *world) {
				fail(w)
				w.Eventually("writes to succeed again", func() bool {
					_, err := w.slowestWrite("node-1", 5*time.Second)
					return err == nil
				})
			})
		})
	}
}

// The two healthy nodes are the only ones in sync. A clean stop of one must not stop the partitions.
func TestAHealthyReplicaRecallsASparedOneBeforeItStops(t *testing.T) {
	withSlowNode(t, setup{minInSync: 2, sealed: true}, func(w *world) {
		w.Stop("node-2")
		if count := w.inSyncOn("node-3"); count != 6 {
			w.t.Errorf("node-3 is in sync for %d partitions", count)
		}
		_, err := w.slowestWrite("node-1", 2*time.Second)
		w.must(err)
	})
}

func TestADrainEndsAlthoughANodeIsDegraded(t *testing.T) {
	withSlowNode(t, setup{minInSync: 2}, func(w *world) {
		stop := w.keepWriting("node-1")
		w.WaitReady(w.Add("node-4").GetMyNodeID())
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
		defer cancel()
		w.must(w.Node("node-1").Decommission(ctx, "node-2"))
		stop()
	})
}

// The slow node has lost its replicas, and now has to take more than it may copy at a time.
func TestADrainOntoADegradedNodeEnds(t *testing.T) {
	inWorld(t, setup{nodes: 4, partitions: 24, minInSync: 2}, func(w *world) {
		w.fill(50)
		for _, other := range []string{"node-1", "node-2", "node-4"} {
			w.SetDelay(other, "node-3", 50*time.Millisecond)
		}
		stop := w.keepWriting("node-1")
		w.WaitFor("its replicas to move", func(m *clusterkit.Map) bool {
			return !slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool {
				_, isMember := p.MemberOf("node-3")
				return isMember
			})
		})
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
		defer cancel()
		w.must(w.Node("node-1").Decommission(ctx, "node-4"))
		stop()
	})
}

func TestARestartedNodeWithSlowLinksCatchesUpOnce(t *testing.T) {
	inWorld(t, setup{partitions: 4}, func(w *world) {
		disk := w.disk("node-3")
		w.Stop("node-3")
		w.fill(400)
		disk.set(diskFault{readHangs: true}) // so that it is degraded before it has caught up
		for _, other := range []string{"node-1", "node-2"} {
			w.SetDelay(other, "node-3", 50*time.Millisecond)
		}
		ck := w.Restart("node-3")
		w.Eventually("the verdict", func() bool { return len(w.Node("node-1").SlowNodes()) > 0 })
		w.setDisks(diskFault{})
		stop := w.keepWriting("node-1")
		ctx, cancel := context.WithTimeout(w.t.Context(), 30*time.Second)
		defer cancel()
		w.must(ck.Ready(ctx))
		held := 0
		for _, items := range disk.copyFile().partitions {
			held += len(items)
		}
		if held < 400 {
			w.t.Errorf("the node is ready with %d of 400 items", held)
		}
		w.Eventually("the writes to do without it", func() bool { return w.inSyncOn("node-3") == 0 })
		stop()
	})
}
