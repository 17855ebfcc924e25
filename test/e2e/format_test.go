package e2e

import (
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"
)

// filesIn returns the checksum of each file below dir, and 0 for each directory.
func filesIn(t *testing.T, dir string) map[string]uint32 {
	t.Helper()
	files := map[string]uint32{}
	must(t, "read "+dir, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && !entry.IsDir() {
			content, err = os.ReadFile(path)
		}
		files[path] = crc32.ChecksumIEEE(content)
		return err
	}))
	return files
}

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
			before := filesIn(t, dir)
			settings := valid(t).with("DATA_DIR", dir, "JOIN_TOKEN_FILE", filepath.Join(dir, "token"))
			for _, args := range [][]string{nil, {"fork", "--name", "copy", dir}} {
				code, stderr := settings.refused(t, args...)
				wantRefusal(t, code, stderr, tc.reason)
				if after := filesIn(t, dir); !maps.Equal(before, after) {
					t.Errorf("kvnode %v has changed %v to %v", args, before, after)
				}
			}
		})
	}
}
