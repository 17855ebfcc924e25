package main

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// valueInEachPartition answers each scan of database 0 with one key, whose value cannot be compressed.
func valueInEachPartition(size int) http.HandlerFunc {
	value := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	return func(w http.ResponseWriter, r *http.Request) {
		var page api.ScanAnswer
		if query := r.URL.Query(); query.Get(kvwire.QueryDatabase) == "" || query.Get(kvwire.QueryDatabase) == kvwire.QueryAllDatabases {
			page.Items = []api.ScanItem{{Key: []byte("k" + query.Get(kvwire.QueryPartition)), Value: value}}
		}
		json.NewEncoder(w).Encode(page)
	}
}

// orderedCut is the cut of a cluster with three partitions.
const orderedCut = `{"ordered":true,"positions":[{"epoch":1,"lsn":1},{"epoch":1,"lsn":1},{"epoch":1,"lsn":1}]}`

func TestExportFailsIfItIsNotOfOneMoment(t *testing.T) {
	refusal := func(e *api.Error) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { refuse(w, e) }
	}
	for name, tc := range map[string]struct {
		cut    http.HandlerFunc
		flags  string
		reason string
	}{
		"a small export needs no TMPDIR": {cut: reply(orderedCut)},
		"missing rights in protocol 6":   {cut: refusal(api.ErrForbidden), reason: "a user who can read all keys"},
		"the user accepts it":            {cut: refusal(api.ErrForbidden), flags: "--split-transactions"},
	} {
		t.Run(name, func(t *testing.T) { expectExport(t, tc.cut, 0, tc.flags, tc.reason) })
	}
}

func TestLargeExportFailsWithoutATemporaryDirectory(t *testing.T) {
	need.FullSpeed(t)
	expectExport(t, reply(orderedCut), 3<<20, "", "TMPDIR")
}

// expectExport exports three values while TMPDIR is missing. With a reason, it expects an error and no key.
func expectExport(t *testing.T, cut http.HandlerFunc, valueSize int, flags, reason string) {
	t.Helper()
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	addr := containersBut(t, map[string]http.HandlerFunc{
		kvwire.PathCut:  cut,
		kvwire.PathScan: valueInEachPartition(valueSize),
	})
	got := kvctlRun(t, "", strings.Fields("export --prefix k --timeout 1m --endpoints "+addr+" "+flags)...)
	wantKeys := 3
	if reason != "" {
		wantKeys = 0
	}
	succeeded := got.code == session.ExitOK
	if succeeded != (reason == "") || strings.Count(got.stdout, `"key"`) != wantKeys || !strings.Contains(got.stderr, reason) {
		t.Errorf("exit code %d, %d bytes, %s", got.code, len(got.stdout), got.stderr)
	}
}

// unchangedLogs answers a request for changes, for logs that end at [orderedCut].
func unchangedLogs(w http.ResponseWriter, r *http.Request) {
	var request api.ChangesRequest
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		refuse(w, api.ErrBadRequest)
		return
	}
	var answer api.ChangesAnswer
	for _, log := range request.Logs {
		answer.Logs = append(answer.Logs, api.LogChanges{Partition: log.Partition, Reached: api.LogPosition{Epoch: 1, LSN: 1}})
	}
	json.NewEncoder(w).Encode(answer)
}

func TestAFailedExportLeavesTheFileAsItWas(t *testing.T) {
	file := filepath.Join(t.TempDir(), "all.jsonl")
	if err := os.WriteFile(file, []byte("yesterday"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := kvctlRun(t, "", "export", file, "--endpoints", answering(t, api.CodeForbidden))
	content, _ := os.ReadFile(file)
	files, _ := os.ReadDir(filepath.Dir(file))
	if got.code != session.ExitAuthentication || string(content) != "yesterday" || len(files) != 1 {
		t.Errorf("%+v; the file has %q, and its directory %v", got, content, files)
	}
}
