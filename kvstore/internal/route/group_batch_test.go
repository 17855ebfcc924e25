package route

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

func TestSubmissionsOfABusyNodeShareAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started := make(chan *txn.Group, 100)
		b := groupBatcher{waitlist: txn.NewWaitlist(func(g *txn.Group) { started <- g }, nil)}
		submit := func(submissions int) {
			for range submissions {
				b.add(task.New(), &txn.Submission{Wake: func() {}})
			}
		}
		// The callers of a group get their results in one round.
		finish := func(submissions int) {
			for range submissions {
				b.done()
			}
			b.Flush()
		}
		wantGroup := func(submissions int, delay time.Duration) {
			t.Helper()
			began := time.Now()
			g := <-started
			if took := time.Since(began); len(g.Submissions) != submissions || took != delay {
				t.Fatalf("%d submissions start after %v, want %d after %v", len(g.Submissions), took, submissions, delay)
			}
		}

		for range busySubmissions {
			submit(1)
			wantGroup(1, 0)
		}
		submit(8)
		wantGroup(8, maxGroupDelay) // all running groups are stuck

		// Most clients return in time, and join those that have waited.
		submit(4)
		<-time.After(4 * time.Millisecond)
		finish(busySubmissions + 8)
		submit(8)
		wantGroup(12, 0)

		// They do not return, so the next group starts after half of the time that the last one took.
		submit(2)
		<-time.After(4 * time.Millisecond)
		finish(12)
		wantGroup(2, 2*time.Millisecond)

		finish(2)
		submit(1)
		wantGroup(1, 0)
	})
}
