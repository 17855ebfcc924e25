package clusters_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"runtime/pprof"
	"runtime/trace"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/spawned"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// The program uses both readers of the trace, so nothing shows whether the orphan is the copy.
func TestAReplicaWithAGoroutineOfUnknownOriginWaitsForAnAcknowledgement(t *testing.T) {
	need.Time(t)
	recorder := trace.NewFlightRecorder(trace.FlightRecorderConfig{})
	if err := errors.Join(recorder.Start(), trace.Start(io.Discard)); err != nil {
		t.Fatal(err)
	}
	defer recorder.Stop()
	defer trace.Stop()
	for name, acknowledge := range map[string]func(*testing.T, *clustertest.Cluster){
		"by the application": func(t *testing.T, c *clustertest.Cluster) {
			member, _ := c.Map().Partitions[0].MemberOf("node-2")
			if err := c.Node("node-2").Acknowledge(t.Context(), clusterkit.PartitionChange{Member: member}); err != nil {
				t.Error(err)
			}
		},
		"by an operator": func(t *testing.T, c *clustertest.Cluster) {
			for node, want := range map[string]int{"node-2": http.StatusNoContent, "node-9": http.StatusConflict, "": http.StatusBadRequest} {
				resp, err := c.HTTPClient().Post("http://node-1:8080/partitions/partition-0/acknowledge", "application/json", strings.NewReader(`{"node":"`+node+`"}`))
				if err != nil || resp.StatusCode != want {
					t.Fatalf("%q: %v, %v", node, resp, err)
				}
				_ = resp.Body.Close()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := clustertest.Config{Nodes: 1, Cluster: clusterkit.Config{ReplicationFactor: 2, PartitionCount: 1}}
				config.Prepare = func(ck *clusterkit.ClusterKit) {
					ck.OnPartitionChange(func(string, *clusterkit.Node, *clusterkit.Node) {
						if ck.GetMyNodeID() == "node-2" {
							go pprof.Do(context.Background(), pprof.Labels(), func(context.Context) { go collectGarbage(t.Context().Done()) })
							<-time.After(time.Millisecond) // so the parent exits before any dump
						}
					})
				}
				c := clustertest.New(t, config)
				c.Add("node-2")
				<-time.After(90 * time.Second)
				if copiedToSecondNode(c.Map()) {
					t.Fatal("the library has guessed that the copy is complete")
				}
				if warnings := strings.Join(c.Node("node-2").Warnings(), "\n"); !strings.Contains(warnings, "kvctl migration ack partition-0 node-2") {
					t.Errorf("the warnings are %q", warnings)
				}
				acknowledge(t, c)
				c.WaitFor("the copy", copiedToSecondNode)
				c.Eventually("the end of the warning", func() bool { return len(c.Node("node-2").Warnings()) == 0 })
			})
		})
	}
}

func TestAProgramCanTraceItselfDuringAJoin(t *testing.T) {
	var end chan struct{}
	var calls atomic.Int32
	hook := func(*testing.T, *clusterkit.ClusterKit) {
		calls.Add(1)
		go collectGarbage(end)
	}
	withHookOnSecondNode(t, hook, func(t *testing.T, c *clustertest.Cluster, _ *prometheus.Registry) {
		end = make(chan struct{})
		c.Eventually("the call", func() bool { return calls.Load() > 0 })
		<-time.After(2 * spawned.RepeatAfter)
		if trace.IsEnabled() {
			t.Error("the node has taken a trace reader")
		}
		close(end)
		c.WaitFor("the copies", copiedToSecondNode)
	})
}
