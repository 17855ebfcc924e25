package testdisk

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestImageRestoresAPreallocatedFile(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "volume")
	name := filepath.Join(dir, "log", "segment")
	want := append([]byte("record"), make([]byte, 1<<20)...)
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, want, 0o600)); err != nil {
		t.Fatal(err)
	}
	image, err := TakeImage(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.RemoveAll(dir), image.Restore()); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(name); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the restored file has %d bytes and begins with %.6q: %v", len(got), got, err)
	}
}
