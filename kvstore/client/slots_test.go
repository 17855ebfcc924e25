package client

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestStalledRequestsDoNotStarveOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNetwork(t)
		addr, _ := n.node(func(w http.ResponseWriter, r *http.Request, _ int64) {
			switch {
			case strings.HasSuffix(r.URL.Path, "stalled"):
				<-r.Context().Done()
			case strings.HasPrefix(r.URL.Path, kvwire.PathLocks):
				io.WriteString(w, `{"token":1}`)
			default:
				stored(w)
			}
		})
		c := n.client(Config{Endpoints: []string{addr}, Lifetime: t.Context()})
		var stalled sync.WaitGroup
		for range overdueSlots + 200 {
			stalled.Go(func() { _ = c.Delete(t.Context(), "stalled") })
		}
		synctest.Wait()

		lock, err := c.TryLock(t.Context(), "leader", time.Second)
		if err != nil {
			t.Fatal(err)
		}
		for range 9 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if err := c.Delete(ctx, "healthy"); err != nil {
				t.Error(err)
			}
			<-ctx.Done()
			cancel()
		}
		stalled.Wait()
		if lock.Context().Err() != nil {
			t.Error("the lock was not renewed")
		}
	})
}

// The first slots alone could not complete these requests in time.
func TestBurstOverSlowLinkSucceeds(t *testing.T) {
	for _, roundTrip := range []time.Duration{50 * time.Millisecond, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			n := newFakeNetwork(t)
			addr, _ := n.node(func(w http.ResponseWriter, _ *http.Request, _ int64) {
				<-time.After(roundTrip)
				stored(w)
			})
			c := n.client(Config{Endpoints: []string{addr}})
			errs := make(chan error, 3000)
			for range cap(errs) {
				go func() { errs <- c.Delete(t.Context(), "k") }()
			}
			failed := 0
			for range cap(errs) {
				if <-errs != nil {
					failed++
				}
			}
			if failed > 0 {
				t.Errorf("with a round trip of %v, %d requests have failed", roundTrip, failed)
			}
		})
	}
}

func TestOutageCausesNoConnectionStorm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNetwork(t)
		addr, _ := n.node(func(w http.ResponseWriter, _ *http.Request, _ int64) {
			<-time.After(3 * time.Second) // a node waits for a failover
			fail(w, api.CodeUnavailable)
		})
		var dials atomic.Int64
		dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
			dials.Add(1)
			return n.caller.DialContext(ctx, network, addr)
		}
		c := newClientWith(t, Config{Endpoints: []string{addr}, Dial: dial})
		var writers sync.WaitGroup
		for range 1000 {
			writers.Go(func() { _ = c.Delete(t.Context(), "k") })
		}
		<-time.After(defaultTimeout - time.Second)
		if n := dials.Load(); n > 120 {
			t.Errorf("%d connections", n)
		}
		writers.Wait()
		<-time.After(3 * time.Second) // the handlers end
	})
}
