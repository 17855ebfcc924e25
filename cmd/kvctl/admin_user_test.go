package main

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The node is of a release that has no PATCH, and whose PUT replaces all rights.
func TestUserKeepsWhatIsNotNamed(t *testing.T) {
	var stored api.Users
	addr := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.Method {
		case http.MethodGet:
			json.NewEncoder(w).Encode(stored)
		case http.MethodPut:
			if stored.Users == nil {
				json.NewEncoder(w).Encode(api.Credential{Token: "a.b"})
			}
			stored.Users = make([]api.User, 1)
			_ = json.NewDecoder(r.Body).Decode(&stored.Users[0])
		default:
			w.WriteHeader(http.StatusMethodNotAllowed)
			json.NewEncoder(w).Encode(api.ErrorBody{Error: api.Errorf(api.CodeBadRequest, "not allowed")})
		}
	})
	for _, step := range []struct{ flags, stdout, rights string }{
		{"--prefix a/", "a.b\n", `read-write for keys that begin with ["a/"]`},
		{"--role read-only", "", `read-only for keys that begin with ["a/"]`},
		{"", "", `read-only for keys that begin with ["a/"]`},
		{"--prefix b/", "", `read-only for keys that begin with ["b/"]`},
		{"--all-keys", "", "read-only for all keys"},
		{"", "", "read-only for all keys"},
	} {
		got := kvctlRun(t, "", strings.Fields("user create app --endpoints "+addr+" "+step.flags)...)
		if got.code != session.ExitOK || got.stdout != step.stdout || !strings.Contains(got.stderr, step.rights) || !strings.Contains(got.stderr, "only to clients that send a token") {
			t.Errorf("%+v: %+v", step, got)
		}
	}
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
