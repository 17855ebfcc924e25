package peer_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
)

func TestSharedLaneUsesHTTPUntilTheNodeHasAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		endpoint := newEndpoint()
		endpoint.Lane = peer.Shared
		routesOf := func(lane string) *http.ServeMux {
			mux := http.NewServeMux()
			mux.Handle(endpoint.Pattern(), endpoint.Serve(func(context.Context, string) (string, error) { return lane, nil }))
			return mux
		}
		var hasServer atomic.Bool
		plain, shared := routesOf("HTTP"), peer.NewSharedServer(routesOf("shared"))
		client, addr := start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if hasServer.Load() && r.URL.Path == peer.SharedPath {
				shared.ServeHTTP(w, r)
				return
			}
			plain.ServeHTTP(w, r)
		}))
		for _, want := range []string{"HTTP", "shared"} {
			if got, err := endpoint.Call(t.Context(), client, addr, ""); got != want || err != nil {
				t.Errorf("got %q, %v, want %q", got, err, want)
			}
			hasServer.Store(true)
			<-time.After(3 * time.Second)
		}
	})
}

func TestSharedCallWithoutAnswerIsUnknownUnlessItOnlyReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
		client, addr := start(t, peer.NewSharedServer(http.HandlerFunc(silent)))
		for readOnly, want := range map[bool]string{false: "unknown", true: "not executed"} {
			endpoint := newEndpoint()
			endpoint.Lane = peer.Shared
			endpoint.Timeout = time.Second
			endpoint.ReadOnly = readOnly
			if _, err := endpoint.Call(t.Context(), client, addr, ""); outcome(err) != want {
				t.Errorf("got %q, want %q: %v", outcome(err), want, err)
			}
		}
	})
}
