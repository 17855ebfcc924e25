package route

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

func TestPipelinesOfABusyNodeShareAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started := make(chan *txn.Group, 100)
		b := groupBatcher{waitlist: txn.NewWaitlist(func(g *txn.Group) { started <- g }, nil)}
		submit := func(pipelines int) {
			for range pipelines {
				b.waitlist.Gather(&txn.Submission{Wake: func() {}})
				b.Flush()
			}
		}
		var running []*txn.Group
		wantGroup := func(pipelines int, delay time.Duration) {
			t.Helper()
			began := time.Now()
			g := <-started
			running = append(running, g)
			if took := time.Since(began); len(g.Submissions) != pipelines || took != delay {
				t.Fatalf("%d pipelines start after %v, want %d after %v", len(g.Submissions), took, pipelines, delay)
			}
		}

		for range busyPipelines {
			submit(1)
			wantGroup(1, 0)
		}
		submit(3)
		wantGroup(3, maxGroupDelay) // all running groups are stuck
		submit(5)
		running[0].Fail(txn.ErrBehindLarge)
		wantGroup(5, 0)

		for _, g := range running {
			g.Fail(txn.ErrBehindLarge)
		}
		submit(1)
		wantGroup(1, 0)
	})
}
