package migrations_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestThrottlesAreForAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b")
		nodes := storetest.Start(t, c, "a", "b")
		rate, copies, impossible := int64(1<<20), 5, int64(1)
		if err := nodes["a"].Migrations.Throttle(t.Context(), api.Throttle{BytesPerSecond: &impossible}); !errors.Is(err, api.ErrBadRequest) {
			t.Errorf("%v, want a bad request", err)
		}
		for _, change := range []api.Throttle{{BytesPerSecond: &rate}, {Copies: &copies}} {
			if err := nodes["a"].Migrations.Throttle(t.Context(), change); err != nil {
				t.Fatal(err)
			}
		}
		state := func() api.ThrottleState { return nodes["b"].Migrations.Migrations().Throttle }
		await.True(t, "the other node heeds it", func() bool {
			s := state()
			return s.BytesPerSecond == rate && s.Copies == copies && s.Override != nil
		})
		if err := nodes["b"].Migrations.ResetThrottle(t.Context()); err != nil {
			t.Fatal(err)
		}
		await.True(t, "its own settings hold", func() bool {
			s := state()
			return s.BytesPerSecond != rate && s.Copies != copies && s.Override == nil
		})
		// Invalid settings from another program are ignored.
		if err := nodes["a"].Cluster.SetMetadata(t.Context(), "kvstore/migration", `{"copies":-1}`); err != nil {
			t.Fatal(err)
		}
		if s := state(); s.Copies < 1 {
			t.Errorf("%+v", s)
		}
	})
}

// Catching up by log is limited to the copy rate. But it is always fast enough
// to complete despite new writes.
func TestCatchingUpByLogIsThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["c"].Kill()
		c.WaitInSync(t, 2)
		value := strings.Repeat("v", 32<<10)
		for i := range 128 {
			nodes["a"].Set(fmt.Sprint("key ", i), value)
		}
		nodes["a"].Throttle(64 << 10)
		given := nodes["a"].Metric("kvstore_migration_bytes_total", "out")
		nodes["c"].Start()
		// At this rate, a message takes a quarter of a minute, and there are four.
		await.True(t, "it is behind", func() bool { m := nodes["c"].Migration(); return m.Phase == "catching up by log" && m.Behind > 0 })
		nodes["a"].Set("key 0", "new") // this write does not wait for the new copy
		if m, _ := c.Current(); len(m.Partitions[0].InSync) != 2 {
			t.Errorf("4 MiB were there at once at 64 KiB per second: %+v", m.Partitions[0].InSync)
		}
		nodes["a"].Throttle(0)
		c.WaitInSync(t, 3)
		if given = nodes["a"].Metric("kvstore_migration_bytes_total", "out") - given; given < 4<<20 {
			t.Errorf("%v bytes were given", given)
		}
		c.Elect(t, "c")
		nodes["c"].Want("key 0", "new")
		nodes["c"].Want("key 127", value)
	})
}

// A learner that was offline before it was in sync receives the writes it
// missed at the copy rate, too.
func TestCatchingUpAgainIsThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.StartLarge(t, c, "a", "b", "c")
		learner := nodes["c"]
		learner.Kill()
		c.WaitInSync(t, 2)
		nodes["a"].Set("key", "value")
		var compares atomic.Bool
		learner.WrapCopies = func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if compares.Load() {
					next.ServeHTTP(w, r)
					return
				}
				http.Error(w, "not now", http.StatusServiceUnavailable)
			})
		}
		learner.Start()
		undecided := func() bool { return nodes["a"].Metric("kvstore_copy_comparisons_total", "undecided") > 0 }
		await.True(t, "it has everything and is not in-sync", undecided)
		learner.Kill()
		const values = 4
		for i := range values {
			nodes["a"].Set(fmt.Sprint("key ", i), strings.Repeat("v", largeValue))
		}
		given := nodes["a"].Metric("kvstore_migration_bytes_total", "out")
		compares.Store(true)
		learner.Start()
		c.WaitInSync(t, 3)
		if given = nodes["a"].Metric("kvstore_migration_bytes_total", "out") - given; given < values*largeValue {
			t.Errorf("%.0f bytes were given at the rate, want all %d values", given, values)
		}
	})
}

// largeValue is the size of the largest value that a small request writes.
const largeValue = 1<<20 - 1

// withFourthNode starts a, b and c with one partition, and returns a function
// that starts d and assigns a copy to it.
func withFourthNode(t *testing.T) (c *storetest.Control, nodes map[string]*storetest.Node, join func()) {
	c = storetest.NewControl(t, 1, "a", "b", "c", "d")
	three := []clusterkit.Member{storetest.MemberOn("a", 1), storetest.MemberOn("b", 1), storetest.MemberOn("c", 1)}
	c.Update(func(m *clusterkit.Map) { m.Partitions[0].Members, m.Partitions[0].InSync = three, three })
	nodes = storetest.StartLarge(t, c, "a", "b", "c")
	return c, nodes, func() {
		nodes["d"] = storetest.NewNode(t, c, "d")
		nodes["d"].LargeValues = true
		nodes["d"].Start()
		c.UpdatePartitions(func(p *clusterkit.Partition) bool {
			p.Members = append(slices.Clone(three), storetest.MemberOn("d", 1))
			return true
		})
	}
}

// The limit also holds for a small partition of a few large values that are all
// still in the log.
func TestNewNodeGetsLargeValuesAtTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const values, rate = 8, 2 << 20
		c, nodes, join := withFourthNode(t)
		for i := range values {
			nodes["a"].Set(fmt.Sprint("key ", i), strings.Repeat("v", largeValue))
		}
		nodes["a"].Throttle(rate)
		began := time.Now()
		join()
		c.WaitInSync(t, 4)
		took := time.Since(began)
		given := nodes["a"].Metric("kvstore_migration_bytes_total", "out")
		if given < values*largeValue {
			t.Fatalf("%.0f bytes were given at the rate, want all %d values", given, values)
		}
		// The last message may leave as soon as the rate has covered those before
		// it.
		if allowed := took.Seconds()*rate + 2*largeValue; given > allowed {
			t.Errorf("%.0f bytes were given in %v, the limit allows %.0f", given, took, allowed)
		}
	})
}

// A new copy gets in sync while many clients write without a pause.
func TestNewNodeJoinsUnderManyWriters(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
		c, nodes, join := withFourthNode(t)
		a, stop := nodes["a"], make(chan struct{})
		for _, p := range nodes {
			p.Disk.SetDelay(50 * time.Millisecond) // it limits the number of writes while the node joins
		}
		var writers sync.WaitGroup
		var written atomic.Int64
		for w := range 200 {
			writers.Go(func() {
				key := fmt.Append(nil, "key ", w)
				for {
					select {
					case <-stop:
						return
					default:
					}
					if _, err := storetest.Set(t.Context(), a.Batches, key, key); err != nil {
						t.Errorf("a write while a node joins: %v", err)
						return
					}
					written.Add(1)
				}
			})
		}
		await.True(t, "there is much to catch up with", func() bool { return written.Load() > 5_000 })
		join()
		c.WaitInSync(t, 4)
		close(stop)
		writers.Wait()
	})
}
