package campaign

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// copying returns a program that takes the place of kvctl. Its backups have two accounts of
// a bank in different files, and a key that is no account.
func copying(t *testing.T, first, second string) string {
	t.Helper()
	compress, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, content := range map[string][]byte{
		"manifest.json": []byte(`{"files":[{"name":"0.zst"},{"name":"1.zst"}]}`),
		"0.zst":         compress.EncodeAll(fmt.Appendf(nil, `{"key":"run/bank/0#1","value":%q}`+"\n"+`{"key":"other","value":"7"}`, first), nil),
		"1.zst":         compress.EncodeAll(fmt.Appendf(nil, `{"key":"run/bank/0#2","value":%q}`, second), nil),
		"kvctl":         fmt.Appendf(nil, "#!/bin/sh\nexec /bin/cp -R '%s' \"$2\"\n", dir),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "kvctl")
}

func TestHalfATransferIsFoundAndKept(t *testing.T) {
	s := BackupSeries{Dir: t.TempDir(), Endpoints: func() []string { return nil }}
	for _, s.Kvctl = range []string{copying(t, "-5", "5"), filepath.Join(s.Dir, "missing"), copying(t, "-5", "0")} {
		s.Take(t.Context())
	}
	if s.Complete != 2 || s.Banks != 2 || s.Failed != 1 || len(s.Findings) != 1 {
		t.Fatalf("%+v", s)
	}
	if f := s.Findings[0]; f.Kind != check.Unbalanced || !strings.Contains(f.Detail, "backup-2 has a total of -5") {
		t.Errorf("found %s", f)
	}
	if kept, err := os.ReadDir(s.Dir); err != nil || len(kept) != 1 || kept[0].Name() != "backup-2" {
		t.Errorf("kept %v: %v", kept, err)
	}
}
