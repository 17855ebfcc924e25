package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Scripts use a tiny --wait to skip a job that already runs.
func TestLockWithAWaitShorterThanARequest(t *testing.T) {
	free := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		w.Write([]byte(`{"token":1,"ttl_ms":10000}`))
	})
	got := kvctlRun(t, "", "--endpoints", free, "lock", "j", "--wait", "1ns", "--", "no-such-program")
	if got.code != session.ExitError || !strings.Contains(got.stderr, "no-such-program") {
		t.Errorf("a free lock: kvctl did not try to run the command: %+v", got)
	}
	for _, wait := range []string{"1ns", "20ms"} {
		got := kvctlRun(t, "", "--endpoints", answering(t, api.CodeConditionFailed), "lock", "j", "--wait", wait, "--", "true")
		if got.code != session.ExitNotFound {
			t.Errorf("a held lock with --wait %s: %+v", wait, got)
		}
	}
}
