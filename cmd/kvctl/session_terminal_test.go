package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/terminal"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestTerminalGetsNoControlCharacters(t *testing.T) {
	const value = "ä\x1b[2J\r\x7f\u009b\x9b\u202e\t\n."
	addr := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(api.HeaderVersion, "1.1")
		io.WriteString(w, value)
	})
	args := []string{"get", "k", "--endpoints", addr}
	var screen strings.Builder
	run(t.Context(), args, noEnv, loopback.DialContext, nil, terminal.Terminal{Device: &screen}, io.Discard)
	if want := `ä\x1b[2J\r\u007f\u009b\x9b\u202e` + "\t\n.\n"; screen.String() != want {
		t.Errorf("a terminal gets %q, want %q", &screen, want)
	}
	if got := kvctlRun(t, "", args...); got.stdout != value {
		t.Errorf("a pipe gets %q", got.stdout)
	}
}
