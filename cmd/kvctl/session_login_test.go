package main

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client/connect"
)

func TestTokenFileIsReadAsTheClusterReadsIt(t *testing.T) {
	const token, text = "0123456789abcdefghij", "# production\n0123456789abcdefghij"
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	keys, err := identity.NewKeyring("node", nil, token)
	if err != nil {
		t.Fatal(err)
	}
	srv := newServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	srv.Listener = keys.Members(srv.Listener)
	srv.Start()
	env := map[string]string{connect.JoinTokenFileVar: file, connect.EndpointsVar: srv.Listener.Addr().String()}
	got := kvctlRunWith(t, func(name string) string { return env[name] }, "", "user", "ls", "--timeout", "1m")
	if got.code != session.ExitOK || got.stderr != "" {
		t.Errorf("%+v", got)
	}
}

func TestLoginWithoutANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := kvctlRun(t, ".token", "--endpoints", freeAddr(), "--timeout", "200ms", "login")
		if got.code != session.ExitUnavailable || !strings.Contains(got.stderr, "no node responded") {
			t.Errorf("%+v", got)
		}
	})
}
