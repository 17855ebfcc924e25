package main

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// valueInEachPartition answers each scan with one key, whose value cannot be compressed.
func valueInEachPartition(size int) http.HandlerFunc {
	value := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	return func(w http.ResponseWriter, r *http.Request) {
		var page api.ScanAnswer
		page.Items = []api.ScanItem{{Key: []byte("k" + r.URL.Query().Get(api.QueryPartition)), Value: value}}
		json.NewEncoder(w).Encode(page)
	}
}

func TestExportWarnsIfItMaySplitATransaction(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	cut := reply(`{"mark":"1"}`)
	refusal := func(e *api.Error) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { refuse(w, e) }
	}
	for name, tc := range map[string]struct {
		cut       http.HandlerFunc
		valueSize int
		flags     string
		reason    string
	}{
		"a small export needs no TMPDIR": {cut: cut},
		"a large one does":               {cut: cut, valueSize: 3 << 20, reason: "TMPDIR"},
		"an old cluster":                 {cut: refusal(api.ErrNotFound), reason: "0.2.0"},
		"an unfinished upgrade":          {cut: reply(`{}`), reason: "0.2.0"},
		"missing rights":                 {cut: refusal(api.ErrForbidden), reason: "may read all keys"},
		"the user accepts it":            {cut: refusal(api.ErrForbidden), flags: "--split-transactions"},
	} {
		addr := containersBut(t, map[string]http.HandlerFunc{
			api.PathCut:     tc.cut,
			api.PathChanges: reply(`{"logs":[{"partition":0,"reached":{"epoch":1,"lsn":1}}]}`),
			api.PathScan:    valueInEachPartition(tc.valueSize),
		})
		got := kvctlRun(t, "", strings.Fields("export --prefix k --timeout 1m --endpoints "+addr+" "+tc.flags)...)
		warned := strings.Contains(got.stderr, "half a transaction")
		if got.code != exitOK || strings.Count(got.stdout, "\n") != 3 || warned != (tc.reason != "") || !strings.Contains(got.stderr, tc.reason) {
			t.Errorf("%s: exit code %d, %d bytes, %s", name, got.code, len(got.stdout), got.stderr)
		}
	}
}
