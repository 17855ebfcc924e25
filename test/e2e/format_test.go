package e2e

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/harness"
)

func TestUnknownFormatIsRefusedUntouched(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ file, content, reason string }{
		"later format":      {"clusterkit.json", `{"format":99,"node_id":"node-1","store":"s"}`, "format 99"},
		"with other fields": {"clusterkit.json", `{"format":99,"store":{"id":7}}`, "start the newer program"},
		"later protocol":    {"clusterkit.json", `{"format":1,"protocol":99,"store":"s"}`, "protocol version 99"},
		"format as text":    {"clusterkit.json", `{"format":"v2"}`, "unknown format"},
		"no format":         {"clusterkit.json", `{"store":"s"}`, "unknown format"},
		"no JSON":           {"clusterkit.json", "\x00\x01", "damaged"},
		"only Raft":         {"raft/raft.db", "?", "no clusterkit.json"},
		"only a store":      {"kv/data/MANIFEST", "?", "no clusterkit.json"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			must(t, "mkdir", os.MkdirAll(filepath.Dir(filepath.Join(dir, tc.file)), 0o700))
			must(t, "write", os.WriteFile(filepath.Join(dir, tc.file), []byte(tc.content), 0o600))
			before := harness.Files(t, dir)
			settings := valid(t).with("DATA_DIR", dir, "JOIN_TOKEN_FILE", filepath.Join(dir, "token"))
			for _, args := range [][]string{nil, {"fork", "--name", "copy", dir}} {
				code, stderr := settings.refused(t, args...)
				wantRefusal(t, code, stderr, tc.reason)
				if after := harness.Files(t, dir); !maps.Equal(before, after) {
					t.Errorf("kvnode %v has changed %v to %v", args, before, after)
				}
			}
		})
	}
}
