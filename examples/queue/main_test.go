package main

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestAJobReturnsAfterItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Open: open})
		must(put.Call(t.Context(), "mail", "hello"))
		taken := must(take.Call(t.Context(), "mail", "10m"))

		c.Kill(c.WaitPrimary("object/queue/mail"))
		c.Advance(9 * time.Minute)
		expectReady(t, 0)
		c.Advance(time.Minute)
		expectReady(t, 1)

		if must(done.Call(t.Context(), "mail", taken.Ticket)) {
			t.Error("the ticket is still valid")
		}
	})
}

func TestAJobThatIsDoneNeverReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Nodes: 1, Open: open})
		must(put.Call(t.Context(), "mail", "hello"))
		taken := must(take.Call(t.Context(), "mail", "10m"))
		must(done.Call(t.Context(), "mail", taken.Ticket))

		c.Advance(24 * time.Hour)
		expectReady(t, 0)
	})
}

func expectReady(t *testing.T, want int) {
	t.Helper()
	if q := must(queues.Get(t.Context(), "mail")); len(q.Ready) != want {
		t.Errorf("%d jobs are ready, want %d", len(q.Ready), want)
	}
}

func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}
