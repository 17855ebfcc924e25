package engine

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// A write that was sent to a deposed primary stops waiting after a grace
// period. Writes to other primaries continue to wait.
func TestInflight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var u forwardedWrites
		deposed, done0 := u.Begin(context.Background(), 0, 3)
		defer done0()
		kept, done1 := u.Begin(context.Background(), 1, 3)
		defer done1()

		u.Follow(&clusterkit.Map{Partitions: []clusterkit.Partition{{Epoch: 3}, {Epoch: 3}}})
		u.Follow(&clusterkit.Map{Partitions: []clusterkit.Partition{{Epoch: 4}, {Epoch: 3}}})
		time.Sleep(DeposedGrace - 1)
		synctest.Wait()
		if deposed.Err() != nil {
			t.Error("a write was given up before the grace was over")
		}
		time.Sleep(time.Nanosecond)
		synctest.Wait()
		if deposed.Err() == nil {
			t.Error("a write still waits for a primary that was deposed")
		}
		if kept.Err() != nil {
			t.Error("a write was given up although its primary stayed")
		}
	})
}
