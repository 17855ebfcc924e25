package clusters_test

import (
	"context"
	"errors"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestAGoroutineThatLostItsLabelHoldsUpTheCopy(t *testing.T) {
	need.Time(t)
	inSpan := func(f func()) {
		pprof.Do(context.Background(), pprof.Labels("span", "17"), func(context.Context) { f() })
	}
	var end chan struct{}
	for name, start := range map[string]func(){
		"the hook starts it": func() { inSpan(func() { go collectGarbage(end) }) },
		"its parent has exited": func() {
			inSpan(func() {
				go func() { go collectGarbage(end) }()
				<-time.After(100 * time.Millisecond) // on virtual time, so the parent exits before any dump
			})
		},
		"its parent has the span": func() { go inSpan(func() { go collectGarbage(end) }) },
	} {
		t.Run(name, func(t *testing.T) {
			withHookOnSecondNode(t, func(*testing.T, *clusterkit.ClusterKit) { start() }, func(t *testing.T, c *clustertest.Cluster, _ *prometheus.Registry) {
				end = make(chan struct{})
				node := c.Node("node-2")
				c.Eventually("the warning", func() bool { return strings.Contains(strings.Join(node.Warnings(), ""), "collectGarbage") })
				for _, move := range node.Moves() {
					if move.Kind == "copy" && (!strings.Contains(move.Waiting, "is still running") || !strings.Contains(move.Waiting, "Detach")) {
						t.Errorf("the move is %+v", move)
					}
				}
				if slices.ContainsFunc(c.Map().Partitions, func(p clusterkit.Partition) bool { return len(p.InSync) > 1 }) {
					t.Error("a copy is complete while its goroutine runs")
				}
				close(end)
				c.WaitFor("the copies", copiedToSecondNode)
			})
		})
	}
}

// Each hook gives up when its source is lost, and reports success.
func TestAHookThatOutlastsItsSourceIsCalledAgain(t *testing.T) {
	untilContextEnds := func(ctx context.Context, _ *clusterkit.ClusterKit, _ string) { <-ctx.Done() }
	untilIncomplete := func(_ context.Context, ck *clusterkit.ClusterKit, source string) {
		for ck.IsComplete(&ck.Map().Partitions[0], source) {
			<-time.After(10 * time.Millisecond)
		}
	}
	kill := func(c *clustertest.Cluster, source string) { c.Kill(source) }
	// The process still answers.
	replaceCopy := func(c *clustertest.Cluster, source string) {
		p := c.Map().Partitions[0]
		member, _ := p.MemberOf(source)
		_ = control.Of(c.Node("node-4")).RebuildReplica(context.Background(), clusterkit.RebuildReplicaRequest{Epoch: p.Epoch, Member: member})
	}
	for name, tc := range map[string]struct {
		copyData    func(ctx context.Context, ck *clusterkit.ClusterKit, source string)
		lose        func(c *clustertest.Cluster, source string)
		secondFails bool
	}{
		"it dies, and the context ends":   {untilContextEnds, kill, false},
		"it loses its copy":               {untilIncomplete, replaceCopy, false},
		"it dies, and another hook fails": {untilIncomplete, kill, true},
	} {
		t.Run(name, func(t *testing.T) {
			var mu sync.Mutex
			var sources []string
			called := func() []string {
				mu.Lock()
				defer mu.Unlock()
				return slices.Clone(sources)
			}
			var failed atomic.Bool
			config := clustertest.Config{Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: 4}, Prepare: func(ck *clusterkit.ClusterKit) {
				if ck.GetMyNodeID() != "node-4" {
					return
				}
				ck.HandlePartitionChange(func(ctx context.Context, change clusterkit.PartitionChange) error {
					if change.CopyTo.ID != "node-4" {
						return nil
					}
					mu.Lock()
					sources = append(sources, change.CopyFrom.ID)
					mu.Unlock()
					if change.Attempt == 1 {
						tc.copyData(ctx, ck, change.CopyFrom.ID)
					}
					return nil
				})
				ck.HandlePartitionChange(func(context.Context, clusterkit.PartitionChange) error {
					if tc.secondFails && !failed.Swap(true) {
						return errors.New("connection refused")
					}
					return nil
				})
			}}
			inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
				node := c.Add("node-4")
				c.Eventually("the hook", func() bool { return len(called()) > 0 })
				tc.lose(c, called()[0])
				c.Eventually("the copy", func() bool { return node.IsComplete(&node.Map().Partitions[0], "node-4") })
				if got := called(); len(got) < 2 || got[1] == got[0] {
					t.Errorf("the hook was called with the sources %v", got)
				}
			})
		})
	}
}
