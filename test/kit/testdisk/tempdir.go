package testdisk

import (
	"math"
	"os"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// memoryDir is in memory on Linux. It is often small in containers, so it needs minFree bytes.
const (
	memoryDir = "/dev/shm"
	minFree   = 2 << 30
)

// TempDir is like [testing.T.TempDir], but prefers a directory in memory. Raft and Badger sync
// their files themselves, and there that takes no time.
func TempDir(tb testing.TB) string {
	tb.Helper()
	free, err := durablefs.OS.Free(memoryDir)
	if err != nil || free < minFree {
		return tb.TempDir()
	}
	dir, err := os.MkdirTemp(memoryDir, "clustertest-") //nolint:usetesting // tb.TempDir cannot choose the file system
	if err != nil {
		return tb.TempDir()
	}
	tb.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			tb.Errorf("remove the directory of the test: %v", err)
		}
	})
	return dir
}

// KnowsFreeSpace reports whether the product can read the free space of a disk. On other systems
// than Linux, it assumes unlimited space, and has no metrics about it.
func KnowsFreeSpace() bool {
	free, err := durablefs.OS.Free(os.TempDir())
	return err == nil && free != math.MaxUint64
}
