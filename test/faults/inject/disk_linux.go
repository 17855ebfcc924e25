package inject

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// ioctlShutdown is the FS_IOC_SHUTDOWN request of ext4. noLogFlush is its flag
// to skip the flush of the journal.
const (
	ioctlShutdown = 0x8004587d
	noLogFlush    = 2
)

func shutDown(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	flags := uint32(noLogFlush)
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), ioctlShutdown, uintptr(unsafe.Pointer(&flags))); errno != 0 {
		return fmt.Errorf("shut down the file system of %s: %w", dir, errno)
	}
	return nil
}

// memory is a directory on a file system in memory.
const memory = "/dev/shm"

// ImageDir returns a directory for disk images of size bytes in total. It
// returns a directory in memory if that has room for twice as much.
// Measurements then do not depend on the load on the machine's own disk.
// Otherwise it returns dir.
func ImageDir(dir string, size int64) string {
	if space, err := durablefs.SpaceOf(memory); err == nil && int64(space.Free) >= 2*size {
		return memory
	}
	return dir
}

// allocate makes a file of size bytes, or of as many as fit. The file system
// needs some space for itself.
func allocate(f *os.File, size int64) error {
	const block = 4 << 10
	var have int64
	for chunk := int64(16 << 20); have < size && chunk >= block; {
		switch err := unix.Fallocate(int(f.Fd()), 0, have, min(chunk, size-have)); {
		case err == nil:
			have += min(chunk, size-have)
		case errors.Is(err, unix.ENOSPC):
			chunk /= 2
		default:
			return fmt.Errorf("fill %s: %w", f.Name(), err)
		}
	}
	return nil
}

// LacksForDisks returns why this machine cannot create disks, "" if it can. It does not
// call New, because a failure of New is not a property of the machine.
func LacksForDisks(ctx context.Context) string {
	if os.Geteuid() != 0 {
		return "loop devices need root"
	}
	for _, program := range []string{"losetup", "mkfs.ext4", "mount", "umount", "unshare"} {
		if _, err := exec.LookPath(program); err != nil {
			return program + " is not installed"
		}
	}
	if _, err := command(ctx, "unshare", "--mount", "true"); err != nil {
		return "this machine does not allow mounts"
	}
	device, err := command(ctx, "losetup", "--find")
	if err == nil {
		_, err = os.Stat(device) // containers may lack it
	}
	if err != nil {
		return err.Error()
	}
	return ""
}
