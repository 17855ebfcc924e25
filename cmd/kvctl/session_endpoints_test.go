package main

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestEndpointsFromEnvironment(t *testing.T) {
	env := map[string]string{"KVCTL_ENDPOINTS": answering(t, api.CodeNotFound) + "," + answering(t, api.CodeNotFound)}
	getenv := func(name string) string { return env[name] }
	if got := kvctlRunWith(t, getenv, "", "get", "k"); got.code != session.ExitNotFound {
		t.Errorf("%+v", got)
	}
}

func TestAdministrationAsksTheNextNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int32
		busy := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			asked.Add(1)
			w.WriteHeader(http.StatusServiceUnavailable)
			io.WriteString(w, `{"error":{"code":"no_leader","message":"none is elected"}}`)
		})
		ready := script(t, map[string]string{"POST /nodes/n1/drain": "204"})
		if got := kvctlRun(t, "", "--endpoints", busy+","+ready, "node", "drain", "n1"); got.code != session.ExitOK || asked.Load() != 1 {
			t.Errorf("%+v, the first node got %d requests", got, asked.Load())
		}
		if got := kvctlRun(t, "", "--endpoints", busy, "--timeout", "250ms", "node", "drain", "n1"); got.code != session.ExitUnavailable || !strings.Contains(got.stderr, "none is elected") {
			t.Errorf("%+v", got)
		}
		if got := kvctlRun(t, "", "--endpoints", answering(t, api.CodeForbidden), "node", "drain", "n1"); got.code != session.ExitAuthentication {
			t.Errorf("%+v", got)
		}
	})
}
