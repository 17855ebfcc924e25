package durablefs

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// syncData calls fdatasync(2). Unlike fsync, it does not wait for a journal commit
// just to update time stamps.
func syncData(f *os.File) error {
	for {
		err := unix.Fdatasync(int(f.Fd()))
		if !errors.Is(err, unix.EINTR) {
			return os.NewSyscallError("fdatasync", err)
		}
	}
}

// startWriteback begins to write the dirty pages of a file, and does not wait. A later sync reports any error.
func startWriteback(f *os.File) {
	_ = unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE)
}

// openDirect opens a file for writes that bypass the page cache. The page cache
// takes two thirds of the CPU time of a write with fdatasync.
//
// It returns nil unless the file system is ext4 or XFS. Others may ignore that a
// write has to be durable: FUSE and 9p accept the flag and flush nothing.
func openDirect(name string) *os.File {
	f, err := os.OpenFile(name, os.O_WRONLY|unix.O_DIRECT, 0)
	if err != nil {
		return nil
	}
	var s unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &s); err != nil || s.Type != unix.EXT4_SUPER_MAGIC && s.Type != unix.XFS_SUPER_MAGIC {
		_ = f.Close() // nothing was written
		return nil
	}
	return f
}

// hasSmallSectors reports whether the disk of f says that its physical sectors have the
// size [Sector].
func hasSmallSectors(f *os.File) bool {
	var s unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &s); err != nil {
		return false
	}
	// A partition has no queue of its own. Its directory is in that of its disk.
	for _, queue := range []string{"queue", "../queue"} {
		size, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/%s/physical_block_size", unix.Major(s.Dev), unix.Minor(s.Dev), queue))
		if err == nil {
			return strings.TrimSpace(string(size)) == strconv.Itoa(Sector)
		}
	}
	return false
}

// writeDirect writes p with one system call, durably if sync is set. It returns false
// if the system or the disk does not support that, or not with this alignment, or if
// it wrote only a part of p. The caller must then write all of p in another way.
func writeDirect(f *os.File, p []byte, off int64, sync bool) (written bool, err error) {
	flags := 0
	if sync {
		flags = unix.RWF_DSYNC
	}
	for {
		done, err := unix.Pwritev2(int(f.Fd()), [][]byte{p}, off, flags)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.EINVAL), errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.ENOSYS), errors.Is(err, unix.EPERM):
			return false, nil
		case err != nil:
			return true, os.NewSyscallError("pwritev2", err)
		}
		return done == len(p), nil
	}
}

// readCached fills p from the page cache. missing reports that not all data are there. Both
// results are false if the file system cannot tell.
func readCached(f *os.File, p []byte, off int64) (read, missing bool) {
	conn, err := f.SyscallConn()
	if err != nil {
		return false, false
	}
	err = conn.Control(func(fd uintptr) {
		n, err := unix.Preadv2(int(fd), [][]byte{p}, off, unix.RWF_NOWAIT)
		read = err == nil && n == len(p)
		missing = err == nil && n < len(p) || errors.Is(err, unix.EAGAIN)
	})
	return err == nil && read, missing
}

// prefetch lets the system read a part of the file into the page cache. It does not wait.
func prefetch(f *os.File, off, length int64) {
	if conn, err := f.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) { _ = unix.Fadvise(int(fd), off, length, unix.FADV_WILLNEED) })
	}
}
