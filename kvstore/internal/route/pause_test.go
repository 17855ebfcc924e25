package route_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// Two clients send one large request after the other, each of ten seconds. They overlap, so without a
// hold, one of them would always run.
func TestLargeRequestsNeitherStarveAPauseNorMakeItLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		nodes := storetest.StartEach(t, c, []string{"a", "b", "c"}, func(p *storetest.Node) { p.Large.AtOnce = 2 })
		slowScripts(nodes)
		large := keysApart(nodes["a"], "large")
		small := keysApart(nodes["a"], "small")

		var done atomic.Bool
		var clients sync.WaitGroup
		defer clients.Wait()
		defer done.Store(true)
		for _, key := range large[:2] {
			clients.Go(func() {
				for !done.Load() {
					patientClient(nodes["c"]).Want("OK", "EVAL slow 1 "+key)
				}
			})
			<-time.After(3 * time.Second)
		}
		clients.Go(func() {
			for !done.Load() {
				began := time.Now()
				patientClient(nodes["b"]).Want("OK", "MSET "+small[0]+" 1 "+small[1]+" 1")
				if took := time.Since(began); took > 200*time.Millisecond {
					t.Errorf("a small transaction took %v of virtual time", took)
				}
				<-time.After(100 * time.Millisecond)
			}
		})

		began := time.Now()
		for {
			err := nodes["a"].Router.HoldLarge(t.Context())
			if err == nil {
				break
			}
			if !txn.IsBehindLarge(err) || time.Since(began) > 10*time.Second {
				t.Fatalf("after %v: %v", time.Since(began), err)
			}
		}
		if err := nodes["a"].Router.BetweenTransactions(t.Context(), func(context.Context) error { return nil }); err != nil {
			t.Errorf("after the hold: %v", err)
		}
		if waited := time.Since(began); waited < 7*time.Second {
			t.Errorf("the pause came after %v of virtual time, before the end of the second request", waited)
		}
		done.Store(true)
		clients.Wait()
		nodes["a"].Redis().Want("large large", "MGET "+large[0]+" "+large[1])
	})
}

func TestABackupThatGivesUpHoldsLargeRequestsOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := storetest.Start(t, storetest.NewControl(t, 1, "a", "b", "c"), "a", "b", "c")
		slowScripts(nodes)
		var clients sync.WaitGroup
		defer clients.Wait()
		clients.Go(func() { patientClient(nodes["a"]).Want("OK", "EVAL slow 1 first") })
		<-time.After(9 * time.Second)
		err := nodes["a"].Router.HoldLarge(t.Context())
		if !txn.IsBehindLarge(err) {
			t.Errorf("during a large request: %v", err)
		}
		began := time.Now()
		patientClient(nodes["a"]).Want("OK", "EVAL slow 1 second")
		if waited := time.Since(began) - 10*time.Second; waited < time.Second || waited > 3*time.Second {
			t.Errorf("the next large request was held for %v of virtual time, want two seconds", waited)
		}
	})
}
