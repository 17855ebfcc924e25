package peer_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/internal/peer/multiplex"
)

func TestSharedCallWithoutAnswerIsUnknownUnlessItOnlyReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
		client, addr := start(t, multiplex.NewServer(http.HandlerFunc(silent)))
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
