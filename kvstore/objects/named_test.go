package objects

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/objects/internal/codec"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func setTimer(name string, delay time.Duration, amount int) script {
	return func(b *bank, c *Call, _ *account) error {
		b.add.SetTimer(c, name, delay, amount)
		return nil
	}
}

func cancelTimer(name string) script {
	return func(_ *bank, c *Call, _ *account) error {
		c.CancelTimer(name)
		return nil
	}
}

func TestNamedTimersAreReplacedAndCancelledThroughAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).start(3)
		for _, id := range b.IDs() {
			b.Disk(id).SetDelay(5 * time.Millisecond) // so that a call replaces a timer that is not committed yet
		}
		var calling sync.WaitGroup
		for range 8 {
			calling.Go(func() {
				if err := b.run("ann", setTimer("replaced", time.Minute, 1)); err != nil {
					t.Error(err)
				}
			})
		}
		calling.Wait()
		must(t, b.run("ann", setTimer("cancelled", time.Minute, 10)))
		must(t, b.run("ann", setTimer("kept", time.Minute, 100)))
		must(t, b.run("{object/account/ann}", setTimer("cancelled", time.Minute, 7))) // in the same slot

		b.Kill(b.WaitPrimary("object/account/ann"))
		must(t, b.run("ann", setTimer("replaced", time.Hour, 1000)))
		must(t, b.run("ann", cancelTimer("cancelled")))
		must(t, b.run("ann", cancelTimer("absent")))
		expectError(t, b.run("ann", func(_ *bank, c *Call, _ *account) error { c.CancelTimer("kept"); return errFunds }), errFunds, "")
		if timers := b.keys(api.TimerPrefix); len(timers) != 3 {
			t.Errorf("the timers are %q, want 3", timers)
		}
		b.Advance(30 * time.Minute)
		b.expect("ann", 100)
		b.expect("{object/account/ann}", 7)
		b.Advance(30 * time.Minute)
		b.expect("ann", 1100)
		b.awaitDelivery()
	})
}

func TestATimerThatIsDueOrHasFailedCanStillBeCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).start(1)
		must(t, b.run("due", setTimer("t", time.Second, 1)))
		must(t, b.run("due", func(_ *bank, c *Call, _ *account) error {
			<-time.After(2 * time.Second) // the delivery waits for this method
			c.CancelTimer("t")
			return nil
		}))

		must(t, b.run("failed", setTimer("t", 0, -5)))
		await.True(t, "the failure", func() bool { return b.warns("a scheduled call has failed") })
		<-time.After(100 * time.Millisecond) // the timer has another key now
		must(t, b.run("failed", func(b *bank, c *Call, a *account) error {
			a.Balance = 100
			b.add.SetTimer(c, "t", 5*time.Second, 1)
			return nil
		}))
		b.awaitDelivery()
		b.expect("due", -1)
		b.expect("failed", 101)
	})
}

func TestANamedTimerSetsItselfAgainAndRefusesBadInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		var tick *Func[int, None]
		tick = Method(b.accounts, "tick", func(c *Call, a *account, left int) (None, error) {
			if a.Balance++; left > 0 {
				tick.SetTimer(c, "a name with spaces", time.Second, left-1)
			}
			return None{}, nil
		})
		foreign := Method(Define[centsAccount](b.app, "wallet"), "add", addCents)
		b.start(1)
		longest := strings.Repeat("x", MaxIDBytes)
		must(t, errorOf(tick.Call(t.Context(), longest, 3)))
		b.awaitDelivery()
		b.expect(longest, 4)

		expectError(t, b.run("ann", setTimer("", 0, 1)), ErrInvalid, "name of the timer")
		expectError(t, b.run("ann", setTimer("\xff", 0, 1)), ErrInvalid, "name of the timer")
		expectError(t, b.run("ann", cancelTimer(strings.Repeat("x", MaxTimerNameBytes+1))), ErrInvalid, "name of the timer")
		expectError(t, b.run("ann", func(_ *bank, c *Call, _ *account) error { foreign.SetTimer(c, "t", 0, 1); return nil }), ErrInvalid, "use Schedule")
	})
}

func TestAUnitTestSeesOnlyTheNamedTimersThatRemain(t *testing.T) {
	b, c := newBank(t), NewCall("ann", time.Now())
	b.add.SetTimer(c, "replaced", time.Minute, 1)
	b.add.SetTimer(c, "cancelled", time.Minute, 2)
	b.add.SetTimer(c, "replaced", time.Hour, 3)
	c.CancelTimer("cancelled")
	got, err := b.add.Scheduled(c)
	if want := []Timer[int]{{time.Hour, "ann", 3}}; !slices.Equal(got, want) {
		t.Errorf("the timers are %v, %v, want %v", got, err, want)
	}
}

// Release 0.2.0 postpones a timer by decoding and encoding the fields that it knows.
func TestAnOlderNodeKeepsTheNameOfATimerAndCannotRunIt(t *testing.T) {
	type oldTimer struct {
		Object, Method string
		Arg            int
	}
	want := timer{Object: "object/account/ann", Method: "add", Arg: []byte("1"), Name: "a b", First: timerKey(time.Now(), "ann")}
	old, err := codec.Decode[oldTimer](want.encode())
	must(t, err)
	postponed, err := codec.Encode(&old)
	must(t, err)
	got, err := decodeTimer("key", postponed)
	if got.Method != want.Method || got.Name != want.Name || got.First != want.First || validName.MatchString(old.Method) {
		t.Errorf("the old node sees %+v, and leaves %+v, %v", old, got, err)
	}
}
