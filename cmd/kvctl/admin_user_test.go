package main

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestUserKeepsWhatIsNotNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		for i, step := range []struct{ flags, rights string }{
			{"--prefix a/", `read-write for keys that begin with ["a/"]`},
			{"--role read-only", `read-only for keys that begin with ["a/"]`},
			{"", `read-only for keys that begin with ["a/"]`},
			{"--prefix b/", `read-only for keys that begin with ["b/"]`},
			{"--all-keys", "read-only for all keys"},
			{"", "read-only for all keys"},
		} {
			got := o.try(t.Context(), "", strings.Fields("user create app "+step.flags)...)
			if got.code != session.ExitOK || !strings.Contains(got.stderr, step.rights) || !strings.Contains(got.stderr, "only to clients that send a token") {
				t.Errorf("%+v: %+v", step, got)
			}
			if printsToken := got.stdout != ""; printsToken != (i == 0) {
				t.Errorf("%+v prints %q, but only a new user gets a token", step, got.stdout)
			}
		}
	})
}

// If the answer to a deletion is lost, a second request would say that the user does not exist.
func TestUserIsDeletedOnce(t *testing.T) {
	var asked atomic.Int32
	addr := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) == 1 {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(http.StatusNotFound)
		io.WriteString(w, `{"error":{"code":"not_found","message":"there is no user ann"}}`)
	})
	if got := kvctlRun(t, "", "--endpoints", addr, "user", "delete", "ann"); got.code == session.ExitNotFound || got.code == session.ExitOK || asked.Load() != 1 {
		t.Errorf("%+v after %d requests", got, asked.Load())
	}
}
