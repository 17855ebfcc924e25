package boltstorage

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit"
)

// divert points the descriptor of an open file at a device, until the returned function is called.
func divert(t *testing.T, path, device string) (restore func()) {
	t.Helper()
	path, err := filepath.EvalSymlinks(path)
	must(t, err)
	entries, err := os.ReadDir("/proc/self/fd")
	must(t, err)
	for _, entry := range entries {
		if target, _ := os.Readlink("/proc/self/fd/" + entry.Name()); target != path {
			continue
		}
		fd, err := strconv.Atoi(entry.Name())
		must(t, err)
		original, err := unix.Dup(fd)
		must(t, err)
		other, err := os.OpenFile(device, os.O_WRONLY, 0)
		must(t, err)
		must(t, unix.Dup3(int(other.Fd()), fd, unix.O_CLOEXEC))
		must(t, other.Close())
		return func() {
			must(t, unix.Dup3(original, fd, unix.O_CLOEXEC))
			must(t, unix.Close(original))
		}
	}
	t.Fatalf("%s is not open", path)
	return nil
}

// /dev/null takes writes and fails each sync. /dev/full fails the writes, like a full disk.
func TestAFailedSyncStopsTheStoreAndAFullDiskDoesNot(t *testing.T) {
	for device, stops := range map[string]bool{"/dev/null": true, "/dev/full": false} {
		t.Run(device, func(t *testing.T) {
			path := newPath(t)
			s := open(t, path, KeepTombstones)
			s.file.db.NoSync = false
			write := func(counter uint64) error {
				return s.store(t.Context(), partition, []clusterkit.Item{item("key", "value", counter)})
			}
			for counter := range uint64(4) { // so that the next commit has free pages
				must(t, write(counter+1))
			}
			restore := divert(t, path, device)
			if write(5) == nil {
				t.Error("the write has succeeded")
			}
			restore()
			if !stops {
				must(t, write(6))
				return
			}
			wantError(t, write(6), "restart the node")
			_, err := list(t.Context(), s, partition, "")
			wantError(t, err, "restart the node")
			must(t, s.Close())
			if items := count(t, open(t, path, KeepTombstones), partition); items != 1 {
				t.Errorf("the file has %d items", items)
			}
		})
	}
}
