package route_test

import (
	"math"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// fewestAllocations returns the smallest number of allocations that the process makes during a call
// of f. Other goroutines can only add to a count, so they do not disturb the smallest of many.
func fewestAllocations(f func()) int {
	fewest := math.MaxInt
	for range 30 {
		fewest = min(fewest, int(testing.AllocsPerRun(1, f)))
	}
	return fewest
}

func TestAllocationsOfLocalRequests(t *testing.T) {
	a := storetest.NewNode(t, storetest.NewControl(t, 1, "a"), "a")
	a.UseRealMachine() // the test disk allocates too
	a.StoreAfter = time.Hour
	a.Start()
	a.Set("key", "value")
	caller := &a.Redis().Caller
	for command, limit := range map[string]int{"GET key": 0, "SET key value": 13} {
		request := storetest.Parse(command)
		got := fewestAllocations(func() {
			if _, err := a.Router.Do(caller, request); err != nil {
				t.Fatal(err)
			}
		})
		if got > limit {
			t.Errorf("%s makes %d allocations, want at most %d", command, got, limit)
		}
	}
}

// A primary starts each request that another node forwards from a pipeline in this way.
func TestPlaceOneAllocatesOnlyTheCall(t *testing.T) {
	a := storetest.NewNode(t, storetest.NewControl(t, 1, "a"), "a")
	a.UseRealMachine()
	a.Start()
	a.Set("key", "value")
	caller := &a.Redis().Caller
	request := storetest.Parse("GET key")
	got := fewestAllocations(func() {
		if _, err := route.PlaceOne(a.Router, caller, request).Wait(); err != nil {
			t.Fatal(err)
		}
	})
	if got > 1 {
		t.Errorf("it makes %d allocations, want 1", got)
	}
}
