package clusters_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// ends are the methods that stop a node and wait for its hooks.
var ends = []string{"Stop", "Shutdown", "Abort", "Leave"}

// callEverything calls every other method with meaningless arguments.
func callEverything(ctx context.Context, ck *clusterkit.ClusterKit, partition *clusterkit.Partition) {
	v := reflect.ValueOf(ck)
	for i := range v.NumMethod() {
		method := v.Method(i)
		var args []reflect.Value
		for in := range method.Type().Ins() {
			switch {
			case in == reflect.TypeFor[context.Context]():
				args = append(args, reflect.ValueOf(ctx))
			case in == reflect.TypeFor[*clusterkit.Partition]():
				args = append(args, reflect.ValueOf(partition))
			default:
				args = append(args, reflect.Zero(in))
			}
		}
		// Hooks and handlers can only be added before the start, and Forward
		// needs a request.
		name := v.Type().Method(i).Name
		adds := slices.ContainsFunc(args, func(arg reflect.Value) bool { return arg.Kind() == reflect.Func })
		switch {
		case adds, name == "Forward", name == "CopyPartitions", slices.Contains(ends, name):
		case method.Type().IsVariadic():
			method.CallSlice(args)
		default:
			method.Call(args)
		}
	}
	for _, path := range []string{"/metrics", "/partitions", "/health/detailed", "/consensus/stats"} {
		ck.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil))
	}
}

func TestTrapFiftyHooksThatCallBackDeadlock(t *testing.T) {
	need.Time(t)
	const hooks = 50
	var inside, called atomic.Int64
	var together chan struct{}
	config := clustertest.Config{
		Cluster: clusterkit.Config{PartitionCount: hooks},
		Prepare: func(ck *clusterkit.ClusterKit) {
			ck.OnPartitionChange(func(partition string, from, to *clusterkit.Node) {
				if from != nil || to.ID != ck.GetMyNodeID() {
					return
				}
				// Wait until the hooks of all first assignments are running.
				if inside.Add(1) == hooks {
					close(together)
				}
				<-together
				ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
				defer cancel()
				p, err := ck.GetPartition(partition)
				if err != nil {
					t.Error(err)
				}
				callEverything(ctx, ck, p)
				called.Add(1)
			})
		},
	}
	synctest.Test(t, func(t *testing.T) {
		together = make(chan struct{})
		c := clustertest.New(t, config)
		c.Eventually("end of the hooks that called back", func() bool { return called.Load() == hooks })
		// The calls have also paused and cancelled moves.
		if err := c.Nodes()[0].ResumeMoves(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.WaitHealthy()
	})
}

// TestAHookMayEndItsNode stops a node that has just joined from inside a hook,
// with each of the methods. The call returns, and the other nodes continue.
func TestAHookMayEndItsNode(t *testing.T) {
	need.Time(t)
	calls := map[string]func(ctx context.Context, ck *clusterkit.ClusterKit) error{
		"Stop":     func(_ context.Context, ck *clusterkit.ClusterKit) error { return ck.Stop() },
		"Shutdown": func(ctx context.Context, ck *clusterkit.ClusterKit) error { return ck.Shutdown(ctx) },
		"Abort":    func(ctx context.Context, ck *clusterkit.ClusterKit) error { return ck.Abort(ctx) },
		"Leave":    func(ctx context.Context, ck *clusterkit.ClusterKit) error { return ck.Leave(ctx) },
	}
	for _, end := range ends {
		t.Run(end, func(t *testing.T) {
			var called atomic.Bool
			var returned atomic.Pointer[error]
			config := clustertest.Config{Cluster: fourPartitions, Prepare: func(ck *clusterkit.ClusterKit) {
				ck.OnPartitionChange(func(_ string, from, to *clusterkit.Node) {
					if from == nil || to.ID != "node-4" || ck.GetMyNodeID() != "node-4" || called.Swap(true) {
						return
					}
					ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
					defer cancel()
					err := calls[end](ctx, ck)
					returned.Store(&err)
				})
			}}
			inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
				node := c.Add("node-4")
				c.Eventually("return of "+end, func() bool { return returned.Load() != nil })
				if err := *returned.Load(); err != nil && !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("%s: %v", end, err)
				}
				select {
				case <-node.Done():
				default:
					t.Errorf("%s has returned, and the node runs on", end)
				}
				others := []string{"node-1", "node-2", "node-3"}
				c.WaitFor("copies and primaries on the others", func(m *clusterkit.Map) bool {
					return !slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool {
						return p.Primary == "node-4" || len(p.InSync) != 3 || slices.Contains(Nodes(p.InSync), "node-4")
					})
				}, others...)
			})
		})
	}
}

func TestTrapPrimaryFlipsBeforeTheHookHasReturned(t *testing.T) {
	need.Time(t)
	hooks := newHookCalls()
	inCluster(t, clustertest.Config{Cluster: fourPartitions, Prepare: hooks.record}, func(t *testing.T, c *clustertest.Cluster) {
		hooks.hold()
		c.Add("node-4")
		c.Eventually("hooks on node-4", func() bool { return len(hooks.on("node-4")) > 0 })
		time.Sleep(15 * time.Second)
		node := c.Node("node-4")
		for _, p := range c.Map().Partitions {
			if p.Primary == "node-4" || node.IsPrimary(&p) || node.IsComplete(&p, "node-4") || slices.Contains(Nodes(p.InSync), "node-4") {
				t.Errorf("%s has flipped: %+v", p.ID, p)
			}
		}
		hooks.release()
		c.WaitHealthy()
		if !slices.ContainsFunc(c.Map().Partitions, func(p clusterkit.Partition) bool { return p.Primary == "node-4" }) {
			t.Error("node-4 is never the primary")
		}
	})
}

func TestTrapPromotedReplicaIsNoSource(t *testing.T) {
	need.Time(t)
	hooks := newHookCalls()
	config := clustertest.Config{Prepare: hooks.record, Cluster: clusterkit.Config{ReplicationFactor: 2}}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		before := c.Map()
		dead := before.Partitions[0].Primary
		hooks.hold()
		c.Kill(dead)
		c.WaitFor("promotions", func(m *clusterkit.Map) bool {
			return !slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool { return p.Primary == dead })
		})
		promoted := c.Map()
		hooks.release()
		c.WaitHealthy()
		synctest.Wait()
		for i, p := range promoted.Partitions {
			copies := Nodes(before.Partitions[i].InSync)
			if !slices.Contains(copies, dead) {
				continue
			}
			if !slices.Contains(copies, p.Primary) {
				t.Errorf("%s was on %v, and %s was promoted", p.ID, copies, p.Primary)
			}
			third := slices.DeleteFunc([]string{"node-1", "node-2", "node-3"}, func(id string) bool { return slices.Contains(copies, id) })[0]
			if want := (hookCall{on: third, partition: p.ID, from: p.Primary, to: third}); !slices.Contains(hooks.on(third), want) {
				t.Errorf("no %+v among %+v", want, hooks.on(third))
			}
		}
	})
}

// TestTrapReplayFiresOldHooks restarts nodes that replay their log, or restore
// a snapshot. With managed replication, no copy has to be made again.
func TestTrapReplayFiresOldHooks(t *testing.T) {
	for name, snapshot := range map[string]bool{"from the log": false, "from a snapshot": true} {
		t.Run(name, func(t *testing.T) {
			hooks := newHookCalls()
			config := clustertest.Config{
				Cluster: fourPartitions,
				Options: func(o *clusterkit.Options) { o.ManagedReplication = true },
				Prepare: func(ck *clusterkit.ClusterKit) {
					hooks.record(ck)
					go replicate(context.Background(), ck)
				},
			}
			inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
				synctest.Wait()
				if len(hooks.on("node-3")) == 0 {
					t.Fatal("nothing to replay: no hook has fired")
				}
				if snapshot {
					takeSnapshots(c)
				}
				hooks.forget()
				ids := []string{"node-1", "node-2", "node-3"}
				c.Kill("node-2")
				c.Restart("node-2")
				c.WaitHealthy()
				for _, id := range ids {
					c.Kill(id)
				}
				for _, id := range ids {
					c.Restart(id)
				}
				c.WaitHealthy()
				synctest.Wait()
				for _, id := range ids {
					if calls := hooks.on(id); len(calls) > 0 {
						t.Errorf("old hooks have fired: %+v", calls)
					}
				}
			})
		})
	}
}
