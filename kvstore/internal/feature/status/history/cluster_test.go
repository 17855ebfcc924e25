package history

import (
	"testing"
	"testing/synctest"
	"time"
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
