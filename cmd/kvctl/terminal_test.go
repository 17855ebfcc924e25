package main

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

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
	run(t.Context(), args, noEnv, loopback.DialContext, nil, terminal{&screen}, io.Discard)
	if want := `ä\x1b[2J\r\u007f\u009b\x9b\u202e` + "\t\n.\n"; screen.String() != want {
		t.Errorf("a terminal gets %q, want %q", &screen, want)
	}
	if got := kvctlRun(t, "", args...); got.stdout != value {
		t.Errorf("a pipe gets %q", got.stdout)
	}
}

func TestEscapedJSONMeansTheSame(t *testing.T) {
	const text = "\x1b\r\x7f\\\u009b\u202e"
	var screen strings.Builder
	if err := (&kvctl{stdout: terminal{&screen}}).printJSON(text); err != nil {
		t.Fatal(err)
	}
	var got string
	if err := json.Unmarshal([]byte(screen.String()), &got); err != nil || got != text {
		t.Errorf("%s is %q, %v", &screen, got, err)
	}
}
