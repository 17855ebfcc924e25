package main

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestSetGetDel(t *testing.T) {
	values := map[string][]byte{}
	addr := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(kvwire.HeaderVersion, "1.1")
		switch r.Method {
		case http.MethodPut:
			values[r.URL.Path], _ = io.ReadAll(r.Body)
			w.WriteHeader(http.StatusNoContent)
		case http.MethodDelete:
			delete(values, r.URL.Path)
			w.WriteHeader(http.StatusNoContent)
		default:
			w.Write(values[r.URL.Path])
		}
	})
	const binary = "\x00\xff line\n"
	for _, tc := range []struct {
		stdin string
		args  []string
		want  string
	}{
		{"", []string{"set", "k", "a value"}, ""},
		{"", []string{"get", "k"}, "a value"},
		{binary, []string{"set", "k", "-"}, ""},
		{"", []string{"get", "k"}, binary},
		{"", []string{"set", "k", ""}, ""},
		{"", []string{"get", "k"}, ""},
		{"", []string{"set", "--", "-k", "-5"}, ""},
		{"", []string{"get", "--", "-k"}, "-5"},
		{"", []string{"del", "k"}, ""},
		{"", []string{"del", "k"}, ""},
	} {
		got := kvctlRun(t, tc.stdin, append([]string{"--endpoints", addr}, tc.args...)...)
		if want := (result{session.ExitOK, tc.want, ""}); got != want {
			t.Errorf("%q: %+v, want %+v", tc.args, got, want)
		}
	}
}

func TestOversizedStandardInput(t *testing.T) {
	got := kvctlRun(t, strings.Repeat("x", api.MaxLargeValueBytes+100), "set", "k", "-")
	if got.code != session.ExitUsage || !strings.Contains(got.stderr, "value has more than 16777216 bytes") {
		t.Errorf("%+v", got)
	}
}

// Ctrl-C ends a command that waits for standard input. The command has sent no
// request yet.
func TestInterruptedWhileReading(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	stdin, typing := io.Pipe()
	defer func() { _ = stdin.Close() }()
	addr := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("a node got a request") })
	var stderr strings.Builder
	code := make(chan int)
	go func() {
		code <- run(ctx, []string{"--endpoints", addr, "--timeout", "1ns", "set", "k", "-"}, noEnv, loopback.DialContext, stdin, io.Discard, &stderr)
	}()
	if _, err := typing.Write([]byte("begun")); err != nil {
		t.Fatal(err)
	}
	interrupt()
	if got := <-code; got != session.ExitInterrupted {
		t.Errorf("exit code %d: %s", got, &stderr)
	}
	if !strings.Contains(stderr.String(), "standard input") || strings.Contains(stderr.String(), "node") {
		t.Errorf("stderr: %s", &stderr)
	}
}

func TestDurationsHaveDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		for command, want := range map[string]time.Duration{
			"set k v --ttl 7d --timeout 1d": 7 * 24 * time.Hour,
			"set k v --ttl 1d12h":           36 * time.Hour,
			"expire k 0.5d":                 12 * time.Hour,
		} {
			o.run("set", "k", "v")
			o.says(command)
			value, err := o.cluster.Client().Get(t.Context(), "k")
			must(t, "get", err)
			if value.TTL.Round(time.Minute) != want {
				t.Errorf("after kvctl %s, the key expires in %v", command, value.TTL)
			}
		}
		o.refused("7d", "set", "k", "v", "--ttl", "999999999d")
		o.says("locate k", "partition-0", "node-1", "primary")
	})
}

func TestVersionConflictNamesTheCurrentVersion(t *testing.T) {
	runInBubble(t, "one node", func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		o.says("set k v")
		const want = `the current version is "1.2"`
		o.refused(want, "set", "k", "w", "--if-version", "1.1")
		o.refused(want, "del", "k", "--if-version", "1.1")
		const batch = `{"commands":[{"op":"set","key":"k","value":"w","if":"version","version":"1.1"}]}`
		if _, body := o.request(http.MethodPost, kvwire.PathBatch, batch); !strings.Contains(body, `the current version is \"1.2\"`) {
			t.Errorf("HTTP: %s", body)
		}
	})
}
