package scenarios_test

import (
	"context"
	"errors"
	"io"
	"runtime/pprof"
	"runtime/trace"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/spawned"
)

// The program has a flight recorder, and a profiler takes a short trace just as the hook is called.
func TestAHookIsCalledAgainIfAProfilerHidItsGoroutine(t *testing.T) {
	recorder := trace.NewFlightRecorder(trace.FlightRecorderConfig{})
	if err := errors.Join(recorder.Start(), trace.Start(io.Discard)); err != nil {
		t.Fatal(err)
	}
	defer recorder.Stop()
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		end := make(chan struct{})
		config := clustertest.Config{Nodes: 1, Cluster: clusterkit.Config{ReplicationFactor: 2, PartitionCount: 1}}
		config.Prepare = func(ck *clusterkit.ClusterKit) {
			ck.HandlePartitionChange(func(_ context.Context, change clusterkit.PartitionChange) error {
				if ck.GetMyNodeID() != "node-2" {
					return nil
				}
				if change.Attempt <= 3 {
					return errors.New("earlier failures must not use up the retries")
				}
				calls.Add(1)
				go pprof.Do(context.Background(), pprof.Labels(), func(context.Context) { go collectGarbage(end) })
				<-time.After(time.Millisecond) // so the parent exits before any dump
				return nil
			})
		}
		c := clustertest.New(t, config)
		c.Add("node-2")
		c.Eventually("the call that asks for the trace", func() bool { return calls.Load() == 2 })
		trace.Stop()

		<-time.After(spawned.OrphanWait + 10*time.Second)
		if calls.Load() != 3 || copiedToSecondNode(c.Map()) {
			t.Errorf("after %d calls, the partition is %+v", calls.Load(), c.Map().Partitions[0])
		}
		close(end)
		c.WaitFor("the copy", copiedToSecondNode)
	})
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
