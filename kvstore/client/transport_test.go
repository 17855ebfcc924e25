package client

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestWritesLeaveFrozenNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNetwork(t)
		other, requests := n.node(func(w http.ResponseWriter, _ *http.Request, _ int64) { stored(w) })
		for name, write := range map[string]func(*Client) error{
			"set":    func(c *Client) error { _, err := c.Set(t.Context(), "k", []byte("v")); return err },
			"delete": func(c *Client) error { return c.Delete(t.Context(), "k") },
		} {
			t.Log("case:", name)
			before := requests.Load()
			if err := write(n.client(Config{Endpoints: []string{n.frozen(), other}})); err != nil || requests.Load() != before+1 {
				t.Errorf("%v, %d requests at the other node", err, requests.Load()-before)
			}
		}
	})
}

// The client sends no request to a node that does not respond, so the outcome
// is certain.
func TestOnlyFrozenNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNetwork(t)
		c := n.client(Config{Endpoints: []string{n.frozen()}, Timeout: 200 * time.Millisecond})
		if err := c.Delete(t.Context(), "k"); !errors.Is(err, api.ErrUnavailable) || !IsCertain(err) {
			t.Errorf("Delete: %v", err)
		}
	})
}

func TestInterruptedWhileProbing(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	srv := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		interrupt()
		<-r.Context().Done()
	}))
	defer srv.Close()
	err := newClient(t, srv.Listener.Addr().String()).Delete(ctx, "k")
	if !errors.Is(err, context.Canceled) || !IsCertain(err) {
		t.Errorf("Delete: %v", err)
	}
}

// The client probes a node only before its first write. Later, earlier
// responses, also to reads, show that the node is alive.
func TestProbesAreRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNetwork(t)
		var probes, writes atomic.Int64
		addr := n.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case asksForCluster(r):
			case r.URL.Path == pathLive:
				probes.Add(1)
			case r.Method == http.MethodGet:
				fail(w, api.CodeNotFound)
			default:
				writes.Add(1)
				stored(w)
			}
		}))
		for _, readsFirst := range []bool{false, true} {
			probes.Store(0)
			writes.Store(0)
			c := n.client(Config{Endpoints: []string{addr}})
			want := int64(1)
			if readsFirst {
				want = 0
				if _, err := c.Get(t.Context(), "k"); !errors.Is(err, api.ErrNotFound) {
					t.Fatal(err)
				}
			}
			for range 5 {
				if _, err := c.Set(t.Context(), "k", nil); err != nil {
					t.Fatal(err)
				}
			}
			if probes.Load() != want || writes.Load() != 5 {
				t.Errorf("%d probes and %d writes, want %d and 5", probes.Load(), writes.Load(), want)
			}
			c.Close()
		}
	})
}

// Every attempt tells the node how long the client will wait for it.
func TestRequestsCarryTheTimeLeft(t *testing.T) {
	told := make(chan string, 1)
	addr, _ := fakeNode(t, func(w http.ResponseWriter, r *http.Request, nth int64) {
		told <- r.Header.Get(kvwire.HeaderTimeout)
		if nth%2 == 1 {
			fail(w, api.CodeUnavailable)
			return
		}
		w.Header().Set(kvwire.HeaderVersion, "1.1")
		if r.Method != http.MethodGet {
			w.WriteHeader(http.StatusNoContent)
		}
	})
	c := newClientWith(t, Config{Endpoints: []string{addr}, Timeout: time.Minute, ReadTimeout: 30 * time.Second})
	for name, tc := range map[string]struct {
		do    func() error
		bound int64
	}{
		"get":    {func() error { _, err := c.Get(t.Context(), "k"); return err }, 30_000},
		"set":    {func() error { _, err := c.Set(t.Context(), "k", nil); return err }, 60_000},
		"delete": {func() error { return c.Delete(t.Context(), "k") }, 60_000},
	} {
		done := make(chan error, 1)
		go func() { done <- tc.do() }()
		for range 2 {
			header := <-told
			if ms, err := strconv.ParseInt(header, 10, 64); err != nil || ms < tc.bound/2 || ms > tc.bound {
				t.Errorf("%s: told %q, want a little less than %d", name, header, tc.bound)
			}
		}
		if err := <-done; err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
