package objects

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func TestTimersAndReceiptsAreInTheSlotsOfTheirObjects(t *testing.T) {
	for _, key := range []string{"object/a/ann", "object/a/{}", "object/a/{x}y", "object/a/}{", "object/a/{"} {
		timer := timerKey(time.UnixMilli(5), "object/a/sender")
		receipt := receiptKey(timer, key)
		if topology.Slot(timerKey(time.Now(), key)) != topology.Slot(key) || topology.Slot(receipt) != topology.Slot(key) || timerOf(receipt) != timer {
			t.Errorf("%s has the receipt %s", key, receipt)
		}
	}
}

func (b *bank) warns(text string) bool {
	return slices.ContainsFunc(b.runtime().host.Engine.Warnings(), func(w string) bool { return strings.Contains(w, text) })
}

func TestTimersArriveInOrderAndNotEarlyAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		type note struct {
			N   int
			Due time.Time
		}
		record := Method(b.accounts, "record", func(c *Call, a *account, n note) (None, error) {
			if c.Now().Before(n.Due) || time.Now().Before(n.Due.Add(-100*time.Millisecond)) {
				t.Errorf("the call %+v has arrived early", n)
			}
			a.Log = append(a.Log, n.N)
			return None{}, nil
		})
		b.start(1)
		const many = 2*maxQueued + 10
		b.set(kvwire.TimersPausedKey, "")
		must(t, b.run("ann", func(_ *bank, c *Call, _ *account) error {
			record.Schedule(c, 2*time.Second, "bob", note{many, c.Now().Add(2 * time.Second)})
			for n := range many {
				record.Schedule(c, 0, "bob", note{n, c.Now()})
			}
			return nil
		}))
		await.True(t, "the warning", func() bool { return b.warns("paused") })
		b.expect("bob", -1)
		b.Stop("node-1")
		b.Restart("node-1")
		must(t, b.kv.Delete(t.Context(), kvwire.TimersPausedKey))
		b.awaitDelivery()
		if bob, err := b.accounts.Get(t.Context(), "bob"); len(bob.Log) != many+1 || !slices.IsSorted(bob.Log) {
			t.Errorf("bob has got %v, %v", bob.Log, err)
		}
	})
}

func TestFailingAndSlowReceiversDelayNoOtherTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).start(1)
		var corrected atomic.Bool
		released := make(chan struct{})
		slow := named(func(_ *bank, _ *Call, a *account) error { <-released; a.Balance++; return nil })
		failing := named(func(_ *bank, _ *Call, a *account) error {
			if a.Balance++; !corrected.Load() {
				return ErrUnavailable
			}
			return nil
		})
		b.set(api.TimerPrefix+"0{a}", "no timer")
		must(t, b.run("{a}", func(b *bank, c *Call, _ *account) error {
			b.do.Schedule(c, 0, "{a}failing", failing)
			for range maxQueued + 1 {
				b.do.Schedule(c, 0, "{a}slow", slow)
			}
			for i := range 50 {
				b.add.Schedule(c, 0, fmt.Sprint("quick", i), 1)
			}
			return nil
		}))
		await.True(t, "the quick calls", func() bool { return len(b.keys("object/account/quick")) == 50 })
		must(t, b.kv.Delete(t.Context(), api.TimerPrefix+"0{a}"))
		await.True(t, "the warning", func() bool { return b.warns("a scheduled call has failed") })
		b.expect("{a}failing", -1)
		corrected.Store(true)
		close(released)
		b.awaitDelivery()
		b.expect("{a}failing", 1)
		b.expect("{a}slow", maxQueued+1)
	})
}

// The test plays a sender that stops after each step, and one that was deposed long ago.
func TestEveryStepOfADeliveryCanBeRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).start(1)
		rt, ctx, bob := b.runtime(), t.Context(), "object/account/bob"
		schedule := func() string {
			must(t, b.run("ann", func(b *bank, c *Call, _ *account) error { b.add.Schedule(c, time.Hour, "bob", -5); return nil }))
			return b.keys(api.TimerPrefix)[0]
		}
		deliver := func(key string) string {
			t.Helper()
			failure, err := rt.deliver(ctx, key, bob)
			must(t, err)
			return failure
		}
		first := schedule()
		failure := deliver(first)
		must(t, errorOf(b.add.Call(ctx, "bob", 100)))
		if again := deliver(first); again != failure || !strings.Contains(failure, "insufficient") {
			t.Errorf("the failure %q became %q", failure, again)
		}
		must(t, errors.Join(rt.settle(ctx, first, bob, failure), rt.settle(ctx, first, bob, failure)))
		deliver(first)
		b.awaitDelivery() // of the one timer that has replaced the first
		b.expect("bob", 95)

		second := schedule()
		b.set(kvwire.TimersPausedKey, "")
		expectError(t, errorOf(rt.deliver(ctx, second, bob)), ErrUnavailable, "paused")
		must(t, b.kv.Delete(ctx, kvwire.TimersPausedKey))
		deliver(second)
		must(t, rt.discard(ctx, receiptKey(second, bob)))
		deliver(second)
		must(t, rt.settle(ctx, second, bob, ""))
		deliver(second) // which leaves a receipt without a timer
		b.awaitDelivery()
		b.expect("bob", 90)
	})
}
