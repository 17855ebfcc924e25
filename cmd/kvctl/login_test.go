package main

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/cli/connect"
)

func TestTokenFileIsReadAsTheClusterReadsIt(t *testing.T) {
	const token, text = "0123456789abcdefghij", "# production\n0123456789abcdefghij"
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, ofCluster := range []string{token, text} {
		keys, err := identity.NewKeyring("node", nil, ofCluster)
		if err != nil {
			t.Fatal(err)
		}
		srv := newServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		srv.Listener = keys.Members(srv.Listener)
		srv.Start()
		env := map[string]string{connect.JoinTokenFileVar: file, connect.EndpointsVar: srv.Listener.Addr().String() + " # one node"}
		got := kvctlRunWith(t, func(name string) string { return env[name] }, "", "user", "ls", "--timeout", "1m")
		if got.code != exitOK || strings.Contains(got.stderr, "warning") != (ofCluster == text) {
			t.Errorf("%q: %+v", ofCluster, got)
		}
	}
}

func TestLoginSkipsComments(t *testing.T) {
	for _, input := range []string{"a.b", "\ufeff# Ann\r\n\r\n'a.b' # new\r\n", "\xff\xfea\x00.\x00b\x00\n\x00"} {
		if got, err := readToken(strings.NewReader(input)); got != "a.b" {
			t.Errorf("%q: %q, %v", input, got, err)
		}
	}
}
