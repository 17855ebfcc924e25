package route_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

func pipelineOf(commands ...string) *route.Pipeline {
	p := new(route.Pipeline)
	for _, c := range commands {
		p.Requests = append(p.Requests, storetest.Parse(c))
	}
	return p
}

// placeAll runs a pipeline. It returns the answers, and how many requests each call of Place has started.
func placeAll(r *storetest.Redis, p *route.Pipeline) (answers []string, started []int) {
	var placed []route.Placed
	for len(p.Requests) > 0 {
		before := len(placed)
		placed = r.Node.Router.Place(&r.Caller, p, placed)
		started = append(started, len(placed)-before)
	}
	r.Node.Router.EndPipeline(&r.Caller)
	for _, request := range placed {
		answers = append(answers, storetest.Show(request.Wait()))
	}
	return answers, started
}

func TestAPipelineIsAGroupOnlyIfManyRequestsLeaveTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := storetest.Start(t, storetest.NewControl(t, 3, "a", "b", "c"), "a", "b", "c")["a"]
		a.Set(keyOn(a, "a"), "0") // a node coordinates groups only once it serves a partition
		for _, tt := range []struct {
			name, primary string
			requests      int
			grouped       bool
			started       []int
		}{
			{"few for another node", "b", 3, false, []int{1, 1, 1}},
			{"many for another node", "b", 4, false, []int{4}},
			{"many for this node", "a", 4, false, []int{0, 1, 1, 1, 1}},
			{"a group is demanded", "a", 2, true, []int{2}},
		} {
			p := pipelineOf(slices.Repeat([]string{"INCR " + keyOn(a, tt.primary)}, tt.requests)...)
			p.Grouped = tt.grouped
			answers, started := placeAll(a.Redis(), p)
			if want := []string{"1", "2", "3", "4"}[:tt.requests]; !slices.Equal(answers, want) || !slices.Equal(started, tt.started) {
				t.Errorf("%s: the answers are %q and Place has started %v, want %q and %v (failure: %v)",
					tt.name, answers, started, want, tt.started, p.Failure())
			}
		}
	})
}

func TestARevokedGroupIsNotExecutedAndItsRequestsRunOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := storetest.Start(t, storetest.NewControl(t, 3, "a", "b", "c"), "a", "b", "c")["a"]
		here, there := keyOn(a, "a"), keyOn(a, "b")
		release := a.Latch(0, here)
		defer release()
		go func() {
			synctest.Wait() // until the group waits for a lock or for the latch
			a.Core.Replicas.Revoke(a.Router.NewRound())
			release()
		}()

		r := a.Redis()
		r.NeedsPermit = true
		p := pipelineOf("INCR "+here, "INCR "+there, "INCR "+there, "INCR "+there, "INCR "+there)
		answers, started := placeAll(r, p)
		if want := []string{"1", "1", "2", "3", "4"}; !slices.Equal(answers, want) {
			t.Errorf("the answers are %q, want %q", answers, want)
		}
		if want := []int{0, 1, 1, 1, 1, 1}; !slices.Equal(started, want) || p.Failure() == nil {
			t.Errorf("Place has started %v after the error %v, want %v", started, p.Failure(), want)
		}
	})
}

func TestAnUnorderedRequestIsRepeatedAfterAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["c"].Set("k", "value")
		nodes["a"].Deafen()

		r := nodes["c"].Redis()
		p := pipelineOf("GET k")
		p.Unordered = true
		placed := r.Node.Router.Place(&r.Caller, p, nil)
		c.Elect(t, "b")
		if got := storetest.Show(placed[0].Wait()); got != "value" {
			t.Errorf("after the failover, GET answers %s", got)
		}
	})
}
