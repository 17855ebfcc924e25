package scenarios

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

const clockedLockLife = 10 * time.Second

// waysToHold return a lock whose expiry comes from each kind of request.
var waysToHold = map[string]func(t *testing.T, c *client.Client, name string) (*client.Lock, error){
	"Lock": func(t *testing.T, c *client.Client, name string) (*client.Lock, error) {
		return c.Lock(t.Context(), name, clockedLockLife)
	},
	"TryLock": func(t *testing.T, c *client.Client, name string) (*client.Lock, error) {
		return c.TryLock(t.Context(), name, clockedLockLife)
	},
	"renewal": func(t *testing.T, c *client.Client, name string) (*client.Lock, error) {
		lock, err := c.Lock(t.Context(), name, clockedLockLife)
		if err == nil {
			awaitRenewal(t, lock)
		}
		return lock, err
	},
}

func awaitRenewal(t *testing.T, lock *client.Lock) {
	t.Helper()
	granted := lock.Expires()
	await.True(t, "a renewal", func() bool { return lock.Expires().After(granted) })
}

// expectNoOverlap cuts off the holder, and lets a node take its lock.
func (w *world) expectNoOverlap(t *testing.T, holder *client.Lock, node string) {
	t.Helper()
	for _, id := range w.IDs() {
		w.Cut(clustertest.Outside, id)
	}
	rival := w.Store(node).Client()
	time.Sleep(time.Until(holder.Expires()) - time.Microsecond)
	if _, err := rival.TryLock(t.Context(), holder.Name, clockedLockLife); !errors.Is(err, api.ErrConditionFailed) {
		t.Fatalf("a rival takes the lock while its holder counts on it: %v", err)
	}
	next, err := rival.Lock(t.Context(), holder.Name, clockedLockLife)
	must(t, "the next holder", err)
	if holder.Context().Err() == nil {
		t.Error("the lock has a new holder, and the context of the old one has not ended")
	}
	must(t, "unlock", next.Unlock(t.Context()))
}

// The cluster's clock counts whole milliseconds, and it can run faster than that of a client.
func TestHolderGivesUpBeforeTheClusterEndsItsLock(t *testing.T) {
	for way, hold := range waysToHold {
		for _, rate := range []float64{1, 1.001} {
			t.Run(fmt.Sprint(way, " at rate ", rate), func(t *testing.T) {
				run(t, kvtest.Config{Nodes: 1}, func(t *testing.T, w *world) {
					w.Clock("node-1").SetRate(rate)
					time.Sleep(time.Second + 900*time.Microsecond) // a new primary gives no turns at first
					holder, err := hold(t, w.kv, "job")
					must(t, way, err)
					w.expectNoOverlap(t, holder, "node-1")
				})
			})
		}
	}
}

// A node learns the time over its links, so its clock is behind by their delay.
func TestHolderGivesUpBeforeAPrimaryWithALaterClockEndsItsLock(t *testing.T) {
	run(t, partitions(4), func(t *testing.T, w *world) {
		const distant = "node-3"
		w.Stop(distant)
		w.SetDelay("node-1", distant, 100*time.Millisecond)
		w.SetDelay("node-2", distant, 100*time.Millisecond)
		w.Restart(distant)
		var name string
		w.Eventually("the distant node to lead a partition", func() bool {
			name += "x"
			return w.WaitPrimary(kvwire.LockKey(name)) == distant
		})
		holder, err := w.Client(distant).Lock(t.Context(), name, clockedLockLife)
		must(t, "lock", err)
		// The second write of a grant is late enough to hide the difference, but a renewal is not.
		awaitRenewal(t, holder)
		w.Kill(distant)
		w.expectNoOverlap(t, holder, "node-1")
	})
}
