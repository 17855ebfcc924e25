package scenarios

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// keyIn returns a key of a partition.
func (w *world) keyIn(partition int) string {
	for i := 0; ; i++ {
		key := fmt.Sprint("key", i)
		if topology.PartitionOf(topology.HashCRC16Slots, key, len(w.Map().Partitions)) == partition {
			return key
		}
	}
}

// serves writes and reads each partition through one node, all at once.
func (w *world) serves(id string) error {
	ctx, cancel := context.WithTimeout(w.t.Context(), 900*time.Millisecond)
	defer cancel()
	kv := w.Store(id).Client()
	errs := make([]error, len(w.Map().Partitions))
	var requests sync.WaitGroup
	for p := range errs {
		requests.Go(func() {
			if _, errs[p] = kv.Set(ctx, w.keyIn(p), []byte(id)); errs[p] == nil {
				_, errs[p] = kv.Get(ctx, w.keyIn(p))
			}
		})
	}
	requests.Wait()
	for p, err := range errs {
		if err != nil {
			return fmt.Errorf("partition-%d through %s: %w", p, id, err)
		}
	}
	return nil
}

// readyNodes returns the running nodes whose GET /readyz succeeds.
func (w *world) readyNodes() (ids []string) {
	for _, node := range w.Nodes() {
		answer := httptest.NewRecorder() // the ports of the node may be closed
		node.Handler().ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/readyz", nil))
		if answer.Code == http.StatusOK {
			ids = append(ids, node.GetMyNodeID())
		}
	}
	return ids
}

// awaitService waits until at least this many nodes are ready, and each of them serves every key.
func (w *world) awaitService(within time.Duration, count int) (ready []string) {
	w.t.Helper()
	began := time.Now()
	await.Within(w.t, within, "the ready nodes to serve every key", func() error {
		if ready = w.readyNodes(); len(ready) < count {
			return fmt.Errorf("%v are ready, want %d nodes\n%s", ready, count, w.Describe())
		}
		for _, id := range ready {
			if err := w.serves(id); err != nil {
				return fmt.Errorf("%w\n%s", err, w.Describe())
			}
		}
		return nil
	})
	w.t.Logf("%v serve after %v", ready, time.Since(began))
	return ready
}

// awaitOneDown waits for the end of a session. Its node may have handed over its partitions before.
func (w *world) awaitOneDown() {
	w.t.Helper()
	await.Within(w.t, 5*time.Second, "a session to end", func() error {
		if w.Map().Health().DeadNodes != 1 {
			return errors.New(w.Describe())
		}
		return nil
	})
}

// wantNoChangeFor fails if a role or a session changes.
func (w *world) wantNoChangeFor(d time.Duration) {
	w.t.Helper()
	leader, before := w.CurrentLeader(), w.Map().Version
	<-time.After(d)
	if w.CurrentLeader() != leader || w.Map().Version != before {
		w.t.Fatalf("roles have changed since map %d, with the leader %s:\n%s", before, leader, w.Describe())
	}
}

// wantWarning waits until the status of a node has exactly one warning, with all these words.
func (w *world) wantWarning(through string, words ...string) {
	w.t.Helper()
	await.Within(w.t, 5*time.Second, "the warning of "+through, func() error {
		var states api.PartitionStates
		w.GetJSON(through, kvwire.PathPartitionStates, &states)
		for _, word := range words {
			if len(states.Warnings) != 1 || !strings.Contains(states.Warnings[0].Message, word) {
				return fmt.Errorf("the warnings are %v, want one with %q", states.Warnings, word)
			}
		}
		return nil
	})
}

func (w *world) others(id string) []string {
	return slices.DeleteFunc(w.IDs(), func(other string) bool { return other == id })
}

func (w *world) setRoundTrip(a, b string, d time.Duration) {
	w.SetDelay(a, b, d/2)
	w.SetDelay(b, a, d/2)
}

func (w *world) setAllRoundTrips(d time.Duration) {
	for _, a := range w.IDs() {
		for _, b := range w.others(a) {
			w.setRoundTrip(a, b, d)
		}
	}
}

func TestALeaderWithClosedPortsStepsDownAndStaysOut(t *testing.T) {
	t.Parallel()
	run(t, partitions(4), func(t *testing.T, w *world) {
		w.setAll("key", "before")
		closed := w.Leader()
		w.ClosePorts(closed)
		ready := w.awaitService(10*time.Second, 2)
		if slices.Contains(ready, closed) {
			t.Fatalf("%v are ready", ready)
		}
		w.wantWarning(ready[0], "to "+closed)
		w.awaitOneDown()
		w.wantNoChangeFor(15 * time.Second)

		w.Heal()
		w.settle()
		w.verify()
	})
}

func TestACutLinkLeavesOneNodeOut(t *testing.T) {
	t.Parallel()
	need.Time(t)
	cuts := map[string]func(w *world, leader, a, b string) (from, to string){
		"followers":            func(w *world, _, a, b string) (string, string) { w.Cut(a, b); return a, b },
		"followers, one way":   func(w *world, _, a, b string) (string, string) { w.CutOneWay(b, a); return a, b },
		"leader and follower":  func(w *world, l, a, _ string) (string, string) { w.Cut(l, a); return l, a },
		"follower to a leader": func(w *world, l, _, b string) (string, string) { w.CutOneWay(b, l); return l, b },
	}
	for name, cut := range cuts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, partitions(4), func(t *testing.T, w *world) {
				w.UseTCPBackoff()
				followers := w.others(w.Leader())
				l := w.startLoad()
				a, b := cut(w, w.Leader(), followers[0], followers[1])
				w.awaitService(10*time.Second, 2)
				l.finish()
				for _, id := range w.IDs() {
					w.wantWarning(id, a, b)
				}
				w.awaitOneDown()
				w.wantNoChangeFor(10 * time.Second)

				w.Heal()
				w.awaitService(10*time.Second, 3)
				w.settle()
			})
		})
	}
}

// The node must not hand partitions over before the others know that it stands aside.
func TestNoPartitionReturnsToANodeThatStandsAside(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, partitions(12), func(t *testing.T, w *world) {
		w.settle()
		before, followers := w.Map(), w.others(w.Leader())
		w.Cut(followers[0], followers[1])
		w.awaitService(10*time.Second, 2)
		w.awaitOneDown()
		for i, p := range w.Map().Partitions {
			if changes := p.Epoch - before.Partitions[i].Epoch; changes > 1 {
				t.Errorf("%s has changed its primary %d times", p.ID, changes)
			}
		}
	})
}

func TestALinkThatFlapsKeepsOneNodeOut(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	run(t, partitions(2), func(_ *testing.T, w *world) {
		leader := w.Leader()
		flap := func(times int) {
			for range times {
				w.Cut(leader, w.others(leader)[0])
				<-time.After(3 * time.Second)
				w.Heal()
				<-time.After(3 * time.Second)
			}
		}
		flap(6)
		before := w.Map().Version
		flap(3)
		if m := w.Map(); m.Version != before || m.Health().DeadNodes != 1 {
			w.t.Errorf("roles still change since map %d:\n%s", before, w.Describe())
		}
	})
}

func TestTheReturnOfANodeLeavesTheOthersReady(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, partitions(4), func(t *testing.T, w *world) {
		w.UseTCPBackoff()
		lost := w.others(w.Leader())[0]
		w.Isolate(lost)
		<-time.After(8 * time.Second)
		w.Heal()
		for range 60 {
			<-time.After(50 * time.Millisecond)
			if ready := slices.DeleteFunc(w.readyNodes(), func(id string) bool { return id == lost }); len(ready) < 2 {
				t.Fatalf("only %v are ready", ready)
			}
		}
	})
}

func TestANodeThatStaysOutReturnsWhenItIsNeeded(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, partitions(4), func(_ *testing.T, w *world) {
		followers := w.others(w.Leader())
		w.Cut(followers[0], followers[1])
		ready := w.awaitService(10*time.Second, 2)
		for _, id := range followers {
			if slices.Contains(ready, id) {
				w.PowerOff(id)
			}
		}
		w.awaitService(6*time.Second, 2)
	})
}

func TestNoOnlyCopyIsGivenUpForACutLink(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	config := kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 3, ReplicationFactor: 1}}
	for _, withLeader := range []bool{false, true} {
		run(t, config, func(t *testing.T, w *world) {
			ids := append(w.others(w.Leader()), w.Leader())
			if withLeader {
				slices.Reverse(ids)
			}
			w.Cut(ids[0], ids[1])
			if ready := w.awaitService(10*time.Second, 1); !slices.Contains(ready, ids[2]) {
				t.Errorf("%v are ready, want %s", ready, ids[2])
			}
			<-time.After(10 * time.Second)
			must(t, "serve", w.serves(ids[2]))
		})
	}
}

// losePackets stalls the links of a node as TCP does when it loses about every twentieth packet.
func (w *world) losePackets(ids ...string) (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var links sync.WaitGroup
	for i, a := range w.IDs() {
		for j, b := range w.others(a) {
			if !slices.Contains(ids, a) && !slices.Contains(ids, b) {
				continue
			}
			rng := rand.New(rand.NewPCG(uint64(i), uint64(j)))
			links.Go(func() {
				for ctx.Err() == nil {
					if <-time.After(50 * time.Millisecond); rng.IntN(20) == 0 {
						w.Stall(a, b, 220*time.Millisecond)
					}
				}
			})
		}
	}
	stop = func() {
		cancel()
		links.Wait()
	}
	w.t.Cleanup(stop)
	return stop
}

func TestANodeWithSlowLinksStepsAsideAndReturns(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	faults := map[string]func(w *world, slow string) (end func()){
		"packet loss": func(w *world, slow string) func() { return w.losePackets(slow) },
		"round-trip": func(w *world, slow string) func() {
			for _, other := range w.others(slow) {
				w.setRoundTrip(slow, other, 100*time.Millisecond)
			}
			return w.Heal
		},
	}
	for word, begin := range faults {
		t.Run(word, func(t *testing.T) {
			t.Parallel()
			run(t, partitions(4), func(t *testing.T, w *world) {
				slow := w.Leader()
				fast := w.others(slow)[0]
				l := w.startLoad()
				began := time.Now()
				end := begin(w, slow)
				w.awaitStatus(slow+" to step aside", func(s *client.Status) bool { return s.Leader != slow && inSyncSets(s, slow) == 0 })
				if took := time.Since(began); took > 20*time.Second {
					t.Errorf("%s has stepped aside after %v", slow, took)
				}
				l.finish()
				w.Eventually("the departures of "+slow+" to end", func() bool {
					return !slices.ContainsFunc(w.Map().Partitions, func(p clusterkit.Partition) bool { return len(p.Departures) > 0 })
				})
				// Slow writes may show a loss before the pings do. The node must stay out in between.
				w.wantNoChangeFor(20 * time.Second)
				w.wantWarning(fast, slow, word)

				began = time.Now()
				must(t, "serve", w.serves(fast))
				if took := time.Since(began); took > 10*time.Millisecond {
					t.Errorf("requests take %v", took)
				}
				end()
				w.settle()
			})
		})
	}
}

func TestADistantNodeKeepsItsRoles(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	config := partitions(4)
	config.Options = func(control *clusterkit.Options, _ *kvstore.Options) { control.Distant = control.NodeID == "node-3" }
	run(t, config, func(_ *testing.T, w *world) {
		w.settle()
		w.setRoundTrip("node-3", "node-1", 100*time.Millisecond)
		w.setRoundTrip("node-3", "node-2", 100*time.Millisecond)
		w.wantNoChangeFor(12 * time.Second)
	})
}

func TestEqualDelayAndLossChangeNoRole(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	run(t, partitions(4), func(t *testing.T, w *world) {
		stop := w.losePackets(w.IDs()...)
		w.wantNoChangeFor(20 * time.Second)
		stop()

		before := w.Map().Version
		w.setAllRoundTrips(200 * time.Millisecond)
		<-time.After(3 * time.Second)
		for range 500 {
			<-time.After(37 * time.Millisecond)
			if ready := w.readyNodes(); len(ready) < 3 {
				t.Fatalf("only %v are ready", ready)
			}
		}
		if w.Map().Version != before {
			t.Errorf("roles have changed:\n%s", w.Describe())
		}
	})
}

func TestWritesResumeSoonAfterAnOutage(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, partitions(4), func(t *testing.T, w *world) {
		w.UseTCPBackoff()
		for _, outage := range []time.Duration{1500 * time.Millisecond, 3100 * time.Millisecond, 7 * time.Second, 33 * time.Second} {
			for _, id := range w.IDs() {
				must(t, "serve", w.serves(id))
			}
			end := time.After(outage)
			for _, id := range w.IDs() {
				w.Isolate(id)
			}
			_ = w.serves("node-1") // its packets are dropped
			<-end
			w.Heal()
			await.Within(t, 3*time.Second, fmt.Sprint("writes after an outage of ", outage), func() error { return w.serves("node-1") })
			w.settle()
		}
	})
}

func TestANodeThatIsCutOffSendsRedisClusterClientsElsewhere(t *testing.T) {
	t.Parallel()
	need.Time(t)
	faults := map[string]func(w *world, id string){
		"isolated":      func(w *world, id string) { w.Isolate(id) },
		"hears nothing": func(w *world, id string) { w.CutOneWay("node-1", id); w.CutOneWay("node-2", id) },
	}
	for name, begin := range faults {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, partitions(6), func(t *testing.T, w *world) {
				const cutOff = "node-3"
				ctx := t.Context()
				cluster := w.RedisCluster()
				must(t, "set", cluster.Set(ctx, "key", "value", 0).Err())
				begin(w, cutOff)
				<-time.After(6 * time.Second)

				node := w.RedisWith(redis.Options{Addr: kvtest.RedisClusterAddr(cutOff), MaxRetries: -1})
				slots, err := node.Do(ctx, "CLUSTER", "SLOTS").Result()
				if err != nil || strings.Contains(fmt.Sprint(slots), cutOff) {
					t.Errorf("CLUSTER SLOTS: %v, %v", slots, err)
				}
				began := time.Now()
				for p := range 6 {
					if err := node.Set(ctx, w.keyIn(p), "value", 0).Err(); err == nil || !strings.HasPrefix(err.Error(), "MOVED ") {
						t.Errorf("SET in partition-%d: %v", p, err)
					}
					must(t, "set", cluster.Set(ctx, w.keyIn(p), "value", 0).Err())
				}
				if took := time.Since(began); took > 500*time.Millisecond {
					t.Errorf("the writes took %v", took)
				}
			})
		})
	}
}
