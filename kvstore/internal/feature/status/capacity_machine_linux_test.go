package status

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestUsedSpaceFollowsLinkedDirectoriesAndSkipsHoles(t *testing.T) {
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "log")
	data := make([]byte, 1<<20)
	rand.Read(data)
	file := filepath.Join(dir, "file")
	if err := errors.Join(os.WriteFile(file, data, 0o600), os.Truncate(file, 1<<30), os.Symlink(dir, link)); err != nil {
		t.Fatal(err)
	}
	r := NewMachine(link).Resources()
	if d := r.Disk; d == nil || d.UsedBytes < 1<<20 || d.UsedBytes > 8<<20 || d.FreeBytes <= 0 || d.FreeBytes > d.TotalBytes {
		t.Errorf("the disk is %+v", d)
	}
	if r.MemoryBytes <= 0 || r.MemoryBytes > r.ResidentBytes {
		t.Errorf("the memory is %+v", r)
	}
	if d := NewMachine(filepath.Join(dir, "missing")).Resources().Disk; d != nil {
		t.Errorf("a missing directory has the disk %+v", d)
	}
}

func TestWarningComesBeforeTheReserve(t *testing.T) {
	for _, tc := range []struct {
		totalMiB, freeMiB int64
		warns             bool
	}{{1024, 700, false}, {1024, 600, true}, {100 << 10, 11 << 10, false}, {100 << 10, 10 << 10, true}, {4 << 20, 30 << 10, false}, {4 << 20, 20 << 10, true}} {
		got := DiskWarning(&api.Disk{FreeBytes: tc.freeMiB << 20, TotalBytes: tc.totalMiB << 20, LowBytes: engine.LowWatermark(tc.totalMiB << 20)})
		if strings.Contains(got, "filling up") != tc.warns {
			t.Errorf("%d of %d MiB free: %q", tc.freeMiB, tc.totalMiB, got)
		}
	}
}
