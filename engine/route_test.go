package engine

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// A forwarded request can arrive before the new primary knows its role. The
// router retries soon, and starts again with short delays after every change of
// the map.
func TestRequestsLookAgainSoonAfterAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Node{}
		began := time.Now()
		var at []int64
		for retries := n.Retries(t.Context()); retries.Next(); {
			if at = append(at, time.Since(began).Milliseconds()); len(at) == 6 {
				n.changed.Notify()
			}
			if len(at) == 10 || !retries.Again(ErrNotServing) {
				break
			}
		}
		if want := []int64{0, 2, 6, 14, 30, 62, 62, 64, 68, 76}; !slices.Equal(at, want) {
			t.Errorf("attempts after %v ms, want %v", at, want)
		}
	})
}
