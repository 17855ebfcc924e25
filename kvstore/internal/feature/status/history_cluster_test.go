package status

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestClusterHourAddsNodesWithOtherClocksAndKeepsTheirPast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := &Recorder{Node: "here"}, new(Recorder)
		go here.Run(t.Context(), nil)
		<-time.After(3 * time.Second)
		go there.Run(t.Context(), nil)
		for range 60 {
			here.Observe(time.Millisecond, nil)
		}
		for range 40 {
			there.Observe(time.Second, nil)
		}
		<-time.After(sampleEvery)

		share := there.Share()
		share.Now, share.Counts[0].Time = share.Now.Add(time.Hour+time.Second), share.Counts[0].Time.Add(time.Hour)
		here.Learn("there", share)
		here.Learn("there", share)
		here.Learn("there", new(Recorder).Share()) // it has restarted
		if got := here.ClusterHour().Samples; len(got) != 1 || got[0].Requests != 100 || got[0].P50 != 0.0016 || got[0].P99 != (firstBucket<<14).Seconds() {
			t.Errorf("the cluster has the samples %+v", got)
		}
		if got := here.Hour().Samples; len(got) != 1 || got[0].Requests != 60 {
			t.Errorf("the node has the samples %+v", got)
		}
		for node, requests := range map[string]uint64{"here": 60, "there": 40} {
			got := here.SamplesByNode()[node]
			if len(got) != 1 || got[0].Requests != requests || !got[0].Time.Equal(here.Hour().Samples[0].Time) {
				t.Errorf("the part of %s has the samples %+v", node, got)
			}
		}
		<-time.After(historyAge)
		for _, s := range here.ClusterHour().Samples {
			if s.Requests > 0 {
				t.Errorf("after an hour, there is still %+v", s)
			}
		}
	})
}

func TestEventsComeFromTheNodeThatHasSeenThemInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		<-time.After(time.Minute)
		at := func(seconds time.Duration) time.Time { return start.Add(seconds * time.Second) }
		event := func(seconds time.Duration, text string) api.Event { return api.Event{Time: at(seconds), Text: text} }
		const ahead = 3600 // seconds, on the clock of the steady node

		paused := HistoryShare{Now: at(60), Since: at(41), Events: []api.Event{event(1, "joined"), event(40, "down"), event(41, "back")}}
		restarted := HistoryShare{Now: at(60), Since: at(50)}
		released := HistoryShare{Now: at(60)}
		steady := HistoryShare{Now: at(ahead + 60), Since: at(ahead + 10), Events: []api.Event{event(ahead+20, "down"), event(ahead+41, "back")}}

		want := []api.Event{event(1, "joined"), event(20, "down"), event(41, "back")}
		for _, shares := range [][]HistoryShare{{paused, restarted, released, steady}, {steady, released, restarted, paused}} {
			if got := EventsOf(shares); !slices.Equal(got, want) {
				t.Errorf("the events are %v, want %v", got, want)
			}
		}
	})
}

func TestANewSessionIsTheBeginningOfWhatANodeVouchesFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Recorder{Node: "node-1"}
		maps := make(chan *clusterkit.Map)
		go h.Run(t.Context(), maps)
		var opened time.Time
		for i, incarnation := range []uint64{1, 2, 2} {
			if i < 2 {
				opened = time.Now()
			}
			maps <- &clusterkit.Map{Nodes: []clusterkit.Node{{ID: "node-1", Incarnation: incarnation}}}
			<-time.After(time.Second)
			if got := h.Share().Since; !got.Equal(opened) {
				t.Errorf("after map %d, the session is from %v, want %v", i, got, opened)
			}
		}
	})
}

func TestTheRecordOfEventsBeginsWithTheLeaseAndFollowsWhatIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now().Add(time.Minute)
		h := &Recorder{HoldsLease: func() bool { return !time.Now().Before(began) }}
		go h.Run(t.Context(), make(chan *clusterkit.Map))
		check := func(when string, want time.Time) {
			t.Helper()
			restarted := HistoryShare{Now: time.Now(), EventsSince: time.Now()}
			if own, merged := h.Hour().EventsSince, eventsSince([]HistoryShare{restarted, h.Share(), {Now: time.Now()}}); !own.Equal(want) || !merged.Equal(want) {
				t.Errorf("%s, the record begins at %v, and that of the cluster at %v, want %v", when, own, merged, want)
			}
		}
		<-time.After(10 * time.Minute)
		check("after the start", began)
		<-time.After(2 * time.Hour)
		check("after hours", time.Now().Add(-historyAge))
		flood := time.Now()
		h.note(flood, make([]string, maxEvents+1))
		<-time.After(time.Minute)
		check("after a flood", flood)
	})
}
