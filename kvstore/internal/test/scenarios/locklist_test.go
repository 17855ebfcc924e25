package scenarios

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func TestTheHolderOfALockOutlastsRenewalsAndRestarts(t *testing.T) {
	run(t, partitions(2), func(t *testing.T, w *world) {
		ctx := t.Context()
		listed := func() []api.ListedLock {
			page, err := w.kv.Locks(ctx, "", "")
			must(t, "list", err)
			return page.Locks
		}
		held, err := w.ClientWith(client.Config{Name: "first"}).Lock(ctx, "job", time.Minute)
		must(t, "lock", err)
		acquired := time.Now()
		for _, id := range w.IDs() {
			w.KillAndRestart(id)
			w.WaitHealthy()
			<-time.After(time.Minute)
		}

		waiting, stop := context.WithCancel(ctx)
		var waiter sync.WaitGroup
		defer waiter.Wait()
		defer stop()
		waiter.Go(func() {
			if next, err := w.ClientWith(client.Config{Name: "second"}).Lock(waiting, "job", time.Minute); err == nil {
				<-waiting.Done()
				_ = next.Unlock(ctx)
			}
		})
		await.True(t, "the waiter", func() bool { return listed()[0].Waiters == 1 })
		lock := listed()[0]
		if age := time.Duration(lock.Age) * time.Millisecond; lock.Holder == nil || lock.Holder.Name != "first" || (age-time.Since(acquired)).Abs() > time.Second {
			t.Errorf("after %v, the lock is %+v of %+v", time.Since(acquired), lock, lock.Holder)
		}
		for item, err := range w.kv.Scan(ctx, "", client.ScanOptions{AllDatabases: true}) {
			if err != nil || item.Key != "lock/job" || string(item.Data) != string(held.Check().Value) {
				t.Errorf("a scan finds %+v, %v", item, err)
			}
		}

		must(t, "unlock", held.Unlock(ctx))
		await.True(t, "the next holder", func() bool {
			locks := listed()
			return len(locks) == 1 && locks[0].Holder.Name == "second" && locks[0].Age < 10_000
		})
		// A lock without a record of its own must not get the holder of an earlier one.
		_, err = w.kv.Set(ctx, "lock/job", []byte("7"))
		must(t, "set", err)
		if locks := listed(); len(locks) != 1 || locks[0].Holder != nil {
			t.Errorf("the locks are %+v", locks)
		}
	})
}
