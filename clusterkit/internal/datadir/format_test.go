package datadir

import (
	"os"
	"path/filepath"
	"testing"
)

func TestIdentitySavedOnWindowsIsRead(t *testing.T) {
	dir := t.TempDir()
	saved := "\ufeff{\r\n\"format\": 1,\r\n\"store\": \"s\"\r\n}\r\n"
	if err := os.WriteFile(filepath.Join(dir, "clusterkit.json"), []byte(saved), 0o600); err != nil {
		t.Fatal(err)
	}
	if id, err := Read(dir); err != nil || id.Store != "s" {
		t.Errorf("got %+v, %v", id, err)
	}
}
