package main

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestImportAndExportRefuseBeforeTheyAskTheCluster(t *testing.T) {
	addr := serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("request for %s", r.URL) })
	for _, tc := range []struct {
		args string
		code int
		want string
	}{
		{"import -", exitError, "nothing was written: standard input: line 3"},
		{"import - --format jsonl", exitError, "line 1: not valid JSON"},
		{"import .", exitError, "kvctl restore"},
		{"import - --format xml", exitUsage, "use jsonl"},
		{"import - --encoding runes", exitUsage, "--encoding"},
		{"import - --separator ;;", exitUsage, "--separator"},
		{"import - --lease-ttl 60", exitUsage, "--lease-ttl"},
		{"import - --expiring-fields keep", exitUsage, "only to a running Redis"},
		{"import redis://" + addr + " --expiring-fields yes", exitUsage, "use keep or drop"},
		{"import redis://:secret@" + addr + "/x", exitUsage, "URL"},
		{"import redis:/:secret@" + addr, exitUsage, "URL"},
		{"import redis://user:secret", exitUsage, "URL"},
		{"import https://user:secret@" + addr, exitUsage, "pipe"},
		{"import - redis://:secret@" + addr, exitUsage, "one at a time"},
		{"export all.xlsx", exitUsage, ".csv"},
		{"export user/", exitUsage, "--prefix"},
		{"export --format etcd", exitUsage, "jsonl or csv"},
	} {
		got := kvctlRun(t, "key,value\nann,1\nbob\n", append(strings.Fields(tc.args), "--endpoints", addr)...)
		if got.code != tc.code || !strings.Contains(got.stderr, tc.want) || strings.Contains(got.stderr, "secret") || strings.Contains(got.stderr, "usage:") {
			t.Errorf("%s: %+v, want %d and %q", tc.args, got, tc.code, tc.want)
		}
	}
}

func TestASignalEndsAnImportFromAnIdlePipe(t *testing.T) {
	stdin, producer := io.Pipe()
	defer producer.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		_, _ = io.WriteString(producer, "key,value\nann,1\n")
		interrupt()
	}()
	args := []string{"import", "-", "--endpoints", serve(t, http.NotFound)}
	if code := run(ctx, args, noEnv, loopback.DialContext, stdin, io.Discard, io.Discard); code != exitInterrupted {
		t.Errorf("exit code %d", code)
	}
}

func TestAFailedExportLeavesTheFileAsItWas(t *testing.T) {
	file := filepath.Join(t.TempDir(), "all.jsonl")
	if err := os.WriteFile(file, []byte("yesterday"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := kvctlRun(t, "", "export", file, "--endpoints", answering(t, api.CodeForbidden))
	content, _ := os.ReadFile(file)
	files, _ := os.ReadDir(filepath.Dir(file))
	if got.code != exitAuthentication || string(content) != "yesterday" || len(files) != 1 {
		t.Errorf("%+v; the file has %q, and its directory %v", got, content, files)
	}
}
