package harness

import (
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// Files returns the checksum of each file below dir, and 0 for each directory.
func Files(t *testing.T, dir string) map[string]uint32 {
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
