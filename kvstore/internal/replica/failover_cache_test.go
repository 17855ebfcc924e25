package replica_test

import (
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

func TestCacheOfAPrimaryStaysCurrentWhileItFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := storetest.SecondEpoch(t, "a", "b")
		a, b := nodes["a"], nodes["b"]
		a.Start()
		b.Start()
		a.Set("changed", "old")
		a.Set("deleted", "old")
		a.WaitApplied()
		b.WaitApplied()
		if size := b.Metric("kvstore_cache_bytes", ""); size != 0 {
			t.Errorf("the follower caches %v bytes", size)
		}
		a.Want("changed", "old")

		c.Elect(t, "b")
		b.Set("changed", "new")
		b.Delete("deleted")
		c.Elect(t, "a")
		a.Set("other", "value") // so a has committed the writes of b
		a.WaitApplied()

		before := a.Metric("kvstore_cache_hits_total", "")
		a.Want("changed", "new")
		a.Want("other", "value")
		a.WantAbsent("deleted")
		if hits := a.Metric("kvstore_cache_hits_total", "") - before; hits != 2 {
			t.Errorf("%v reads came from the cache, want 2", hits)
		}
	})
}
