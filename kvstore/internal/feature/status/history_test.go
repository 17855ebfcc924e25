package status

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestRecorder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Recorder{Node: "node-1"}
		maps := make(chan *clusterkit.Map)
		go h.Run(t.Context(), maps)

		nodes := func(alive bool) []clusterkit.Node {
			return []clusterkit.Node{{ID: "node-1", Alive: true}, {ID: "node-2", Alive: alive}}
		}
		maps <- &clusterkit.Map{Nodes: nodes(true), Partitions: []clusterkit.Partition{{Primary: "node-2"}, {Primary: "node-2"}}}
		maps <- &clusterkit.Map{Nodes: nodes(false), Partitions: []clusterkit.Partition{{Primary: "node-1"}, {Primary: "node-1"}}}
		for range 97 {
			h.Observe(800*time.Microsecond, nil)
		}
		h.Observe(0, api.ErrNotFound)
		h.Observe(0, api.ErrNotPrimary)
		h.Observe(time.Hour, api.ErrUnavailable)
		h.Observe(100*time.Millisecond, api.ErrOutcomeUnknown)
		time.Sleep(sampleEvery + time.Second)

		got := h.Hour()
		if len(got.Samples) != 1 {
			t.Fatalf("%d samples, want 1", len(got.Samples))
		}
		if s := got.Samples[0]; s.Requests != 100 || s.Errors != 2 || s.P50 != 0.0008 || s.P99 != 0.1024 || s.Seconds != sampleEvery.Seconds() {
			t.Errorf("the sample is %+v", s)
		}
		var texts []string
		for _, e := range got.Events {
			texts = append(texts, e.Text)
		}
		if want := []string{"node-2 is down", "node-1 took over 2 partitions from node-2"}; !slices.Equal(texts, want) {
			t.Errorf("the events are %q, want %q", texts, want)
		}

		time.Sleep(2 * historyAge)
		if got := h.Hour(); len(got.Samples) != int(historyAge/sampleEvery) || len(got.Events) != 0 {
			t.Errorf("after two hours there are %d samples and %d events", len(got.Samples), len(got.Events))
		}
	})
}

func TestAStartingNodeDoesNotRecordThePastAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lease atomic.Bool
		h := &Recorder{HoldsLease: lease.Load}
		maps := make(chan *clusterkit.Map)
		go h.Run(t.Context(), maps)
		maps <- &clusterkit.Map{}
		maps <- &clusterkit.Map{Nodes: []clusterkit.Node{{ID: "node-2", Alive: true}}}
		synctest.Wait()

		// Once it has had a lease, it also records what it sees without one.
		lease.Store(true)
		<-time.After(sampleEvery + time.Second)
		lease.Store(false)
		maps <- &clusterkit.Map{Nodes: []clusterkit.Node{{ID: "node-2"}}}
		synctest.Wait()
		if got := h.Hour().Events; len(got) != 1 || got[0].Text != "node-2 is down" {
			t.Errorf("the events are %+v", got)
		}
	})
}
