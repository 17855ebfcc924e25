package replica_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// startSources starts the nodes that have the data. It counts their requests for chunks, and
// lets first wrap the first response.
func startSources(nodes map[string]*storetest.Node, first func(http.ResponseWriter) http.ResponseWriter) *atomic.Int64 {
	var requests atomic.Int64
	for _, id := range []string{"a", "b"} {
		nodes[id].WrapSnapshots = func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet && requests.Add(1) == 1 {
					w = first(w)
				}
				next.ServeHTTP(w, r)
			})
		}
		nodes[id].Start()
	}
	return &requests
}

func intact(w http.ResponseWriter) http.ResponseWriter { return w }

// A request for each of the three chunks would leave a long link idle for most of the time.
func TestACopyOverALongLinkAsksAgainOnlyAfterAFault(t *testing.T) {
	const inSecondChunk = 3 << 19
	for name, tc := range map[string]struct {
		fault      func(http.ResponseWriter) http.ResponseWriter
		roundTrips int64
	}{
		"no fault":          {intact, 1},
		"a broken series":   {func(w http.ResponseWriter) http.ResponseWriter { return &cutWriter{w, inSecondChunk} }, 2},
		"a chunk is spoilt": {func(w http.ResponseWriter) http.ResponseWriter { return &flipWriter{w, inSecondChunk} }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, nodes := withoutLogOf(t, largeItems, large)
				requests := startSources(nodes, tc.fault)
				for _, id := range []string{"a", "b"} {
					c.Network.SetDelay(id, "c", 40*time.Millisecond)
					c.Network.SetDelay("c", id, 40*time.Millisecond)
				}
				nodes["a"].Throttle(0)
				nodes["c"].Start()
				c.WaitInSync(t, 3)
				if got := requests.Load(); got != tc.roundTrips {
					t.Errorf("the chunks took %d round trips, want %d", got, tc.roundTrips)
				}
				wantFirstAttempt(t, nodes["c"])
			})
		})
	}
}

// The source gives up a series of chunks that the target does not read. That must not fail the copy.
func TestASeriesOutlastsALongWaitForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := withoutLogOf(t, largeItems, large)
		startSources(nodes, intact)
		nodes["a"].Throttle(512 << 10)
		target := nodes["c"]
		target.Start()
		await.True(t, "a part is there", func() bool { return target.Migration().Bytes > 0 })
		target.Disk.SetFree(engine.WriteReserve + 64<<20)
		<-time.After(100 * time.Second) // longer than the source keeps an unused snapshot
		if m := target.Migration(); !strings.Contains(m.Waiting, "space") {
			t.Errorf("without space, the copy is shown as %+v", m)
		}
		target.Disk.SetFree(0)
		c.WaitInSync(t, 3)
		wantFirstAttempt(t, target)
	})
}

// wantFirstAttempt checks that no attempt to copy has failed. So the first one matched its digest.
func wantFirstAttempt(t *testing.T, target *storetest.Node) {
	t.Helper()
	for _, reason := range []string{"unreachable", "spoilt", "gone", "digest"} {
		if got := target.Metric("kvstore_migration_failures_total", reason); got != 0 {
			t.Errorf("%v attempts have failed with the reason %q", got, reason)
		}
	}
}
