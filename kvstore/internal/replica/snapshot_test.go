package replica_test

import (
	"bytes"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

func TestSnapshotWhenTheLogNoLongerReachesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := withoutLog(t)
		nodes["a"].Start()
		nodes["b"].Start()
		nodes["a"].Set("new", "1")
		nodes["c"].Start()
		nodes["a"].Set("newer", "2")
		c.WaitInSync(t, 3)
		wantKept(t, c, nodes["c"])
	})
}

// cutWriter closes the connection after a number of bytes.
type cutWriter struct {
	http.ResponseWriter
	left int
}

func (w *cutWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *cutWriter) Write(p []byte) (int, error) {
	if len(p) > w.left {
		_, _ = w.ResponseWriter.Write(p[:w.left])
		panic(http.ErrAbortHandler)
	}
	w.left -= len(p)
	return w.ResponseWriter.Write(p)
}

// flipWriter damages one byte.
type flipWriter struct {
	http.ResponseWriter
	at int
}

func (w *flipWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *flipWriter) Write(p []byte) (int, error) {
	if w.at >= 0 && w.at < len(p) {
		p = bytes.Clone(p)
		p[w.at] ^= 0x10
	}
	w.at -= len(p)
	return w.ResponseWriter.Write(p)
}

// digestWriter damages the digest that a source announces.
type digestWriter struct{ http.ResponseWriter }

func (w digestWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w digestWriter) Write(p []byte) (int, error) {
	at := bytes.LastIndexAny(p, "0123456789")
	p = bytes.Clone(p)
	p[at] ^= 1
	return w.ResponseWriter.Write(p)
}

// A chunk that is incomplete or damaged is requested again. A copy whose digest
// does not match its source is not used.
func TestSpoiltSnapshotsAreFetchedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		spoilt := map[string][]func(http.ResponseWriter) http.ResponseWriter{
			http.MethodGet: {
				func(w http.ResponseWriter) http.ResponseWriter { return &cutWriter{w, 0} },
				func(w http.ResponseWriter) http.ResponseWriter { return &cutWriter{w, 16} },
				func(w http.ResponseWriter) http.ResponseWriter { return &flipWriter{w, 1000} },
				func(w http.ResponseWriter) http.ResponseWriter { return &flipWriter{w, 2} }, // the length
				func(w http.ResponseWriter) http.ResponseWriter { return &flipWriter{w, 6} }, // the number of items
				func(w http.ResponseWriter) http.ResponseWriter { return &cutWriter{w, 1000} },
			},
			http.MethodPost: {
				func(w http.ResponseWriter) http.ResponseWriter { return digestWriter{w} },
			},
		}
		c, nodes := withoutLog(t)
		var mu sync.Mutex
		asked := map[string]int{}
		nodes["a"].WrapSnapshots = func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				mu.Lock()
				if n := asked[r.Method]; n < len(spoilt[r.Method]) {
					w = spoilt[r.Method][n](w)
				}
				asked[r.Method]++
				mu.Unlock()
				next.ServeHTTP(w, r)
			})
		}
		for _, id := range []string{"a", "b", "c"} {
			nodes[id].Start()
		}
		c.WaitInSync(t, 3)
		mu.Lock()
		for method, all := range spoilt {
			if n := asked[method]; n <= len(all) {
				t.Errorf("c is in-sync after %d requests %s, all of them spoilt", n, method)
			}
		}
		mu.Unlock()
		if got := nodes["c"].Metric("kvstore_migration_failures_total", "digest"); got != 1 {
			t.Errorf("%v copies were refused, want 1", got)
		}
		// net/http repeats some requests by itself when a reused connection breaks.
		// These are not counted.
		if got := nodes["c"].Metric("kvstore_migration_repeated_chunks_total", ""); got < 2 {
			t.Errorf("%v chunks were asked for again", got)
		}
		c.Elect(t, "c")
		storetest.WantFilled(t, nodes["c"])
	})
}

func TestSnapshotsAreForTheSameCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a")
		a := storetest.NewNode(t, c, "a")
		a.Start()
		m, _ := c.Current()
		for _, tc := range []struct {
			cluster, query string
			status         int
		}{
			{"", "?partition=0", http.StatusForbidden},
			{"another", "?partition=0", http.StatusForbidden},
			{m.ClusterUUID, "?partition=7", http.StatusNotFound},
			{m.ClusterUUID, "?partition=-1", http.StatusNotFound},
			{m.ClusterUUID, "", http.StatusNotFound},
		} {
			if got := a.Ask(engine.SnapshotPath+tc.query, tc.cluster, ""); got != tc.status {
				t.Errorf("cluster %q, %q: answered %d, want %d", tc.cluster, tc.query, got, tc.status)
			}
		}
	})
}
