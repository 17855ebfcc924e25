package replicated

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

func TestRefusedCommandsLeaveNoTrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBanks(t, 2, rules{})
		b.do("deposit 1000")
		b.refuse("depsoit 5", ErrUnknownCommand.Error())
		b.refuse("debit-and-panic 300", "panicked: no such account")
		b.refuse("debit-and-refuse 200", "no such account")
		b.expect(1000)
		b.Eventually("the stack of the panic in the log", func() bool { return strings.Contains(b.log.String(), "bank_test.go") })
		b.warns(b.WaitPrimary("key"), "bank.Balance")
		b.deploy(rules{}, b.Kill, b.IDs()...)
		b.expect(1000)
	})
}

// The state is too large for a check, so the debit stays. It must stay on all copies, and other rules
// must still accept no past refusal.
func TestUncheckedRefusalsKeepTheCopiesEqual(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBanks(t, 2, rules{})
		b.do(fmt.Sprint("archive ", 2*maxCheckedBytes))
		b.deploy(rules{}, b.Stop, b.IDs()...)
		b.do("deposit 1000")
		if _, err := b.try("debit-and-refuse 200"); !errors.Is(err, ErrRefused) {
			t.Fatal(err)
		}
		b.expect(800)
		b.deploy(rules{}, b.Kill, b.IDs()...)
		b.expect(800)

		b.deploy(generous, b.Stop, b.follower())
		b.refuse("pay 3000", "insufficient funds")
		b.do("deposit 1")
		b.expect(801)
		b.deploy(generous, b.Kill, b.IDs()...)
		b.expect(801)
	})
}

func TestLossySnapshotKeepsTheLog(t *testing.T) {
	defer func(before int64) { retainLogBytes = before }(retainLogBytes)
	retainLogBytes = 256 << 20
	synctest.Test(t, func(t *testing.T) {
		b := newBanks(t, 1, rules{})
		b.do("deposit 1")
		b.deploy(rules{}, b.Stop, "node-1") // this snapshot is complete, but the fixed version cannot read it
		b.do("award 7")
		b.warns("node-1", "bank.points")
		b.do("deposit " + strings.Repeat("0", 4*minSaveBytes))
		b.Add("node-2")
		b.WaitHealthy()
		for _, id := range b.IDs() {
			b.deploy(rules{savesPoints: true}, b.Stop, id)
			b.do("deposit 1")
			for _, id := range b.IDs() {
				b.Eventually("the points on "+id, func() bool { return holds(b.store(id), func(s *bank) bool { return s.points == 7 }) })
			}
		}
		if got := strings.Join(b.store("node-2").Warnings(), "\n"); got != "" {
			t.Error(got)
		}
	})
}

func TestOnlyNodeNoticesTheOrderOfAMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBanks(t, 1, rules{})
		for job := range 20 {
			b.do(fmt.Sprint("push ", job))
		}
		popped := map[string]bool{}
		for i := range 20 {
			switch popped[b.do("pop")] = true; i {
			case 10:
				b.warns("node-1", "get different answers")
			case 15:
				b.deploy(rules{}, b.Kill, "node-1")
			}
		}
		if len(popped) != 20 || popped[""] {
			t.Errorf("%d of 20 jobs were handed out", len(popped))
		}
	})
}

// No answer shows which job is dropped.
func TestStateInMapOrderIsNoticed(t *testing.T) {
	short.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		b := newBanks(t, 2, rules{})
		for job := range 40 {
			b.do(fmt.Sprint("push ", job))
		}
		for range 20 {
			b.do("drop")
		}
		b.Eventually("a warning", func() bool { return strings.Contains(b.log.String(), "different values in bank.Jobs") })
		var jobs map[int]bool
		b.view("key", func(s *bank) { jobs = maps.Clone(s.Jobs) })
		b.Eventually("the same jobs", func() bool {
			return holds(b.store(b.follower()), func(s *bank) bool { return maps.Equal(s.Jobs, jobs) })
		})
	})
}

func TestQueueInMapOrderLosesNoJob(t *testing.T) {
	for _, archive := range []int{0, 2 * maxCarriedBytes} {
		t.Run(fmt.Sprint(archive), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const jobs = 40
				b := newBanks(t, 3, rules{})
				b.do(fmt.Sprint("archive ", archive))
				for job := range jobs {
					b.do(fmt.Sprint("push ", job))
				}
				popped := map[string]bool{}
				for len(popped) < jobs/2 {
					popped[b.do("pop")] = true
				}
				follower := b.follower()
				b.warns(follower, "order of a map")
				b.Eventually("a repair", func() bool {
					return holds(b.store(follower), func(s *bank) bool { return len(s.Jobs) == jobs/2 })
				})
				b.Kill(b.WaitPrimary("key"))
				b.WaitPrimary("key")
				for range jobs / 2 {
					popped[b.do("pop")] = true
				}
				if len(popped) != jobs || popped[""] {
					t.Errorf("%d of %d jobs were handed out", len(popped), jobs)
				}
			})
		})
	}
}
