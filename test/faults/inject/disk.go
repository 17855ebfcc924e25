package inject

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// This file gives each node a small disk of its own, so that a test can fill
// it, break it or cut its power. Each disk is an ext4 file system on a loop
// device.
//
// A power cut is an emergency shutdown of the file system without a flush of
// its journal. All data that was written but not synced is lost. The next mount
// finds what a machine finds after a power failure.
//
// Two things are milder than on a real disk. The file under the loop device has
// no volatile cache, so data that the kernel has written to it survives without
// a flush. And sectors are never torn.
//
// These disks need Linux, root and loop devices.

// Disk is a disk that is mounted at Dir. Its methods must not be called
// concurrently.
type Disk struct {
	// Dir is the mount point.
	Dir string

	device string
	up     bool
}

const ballast = "ballast"

// NewDisk creates a disk of size bytes, and mounts it at dir, which it creates. The
// content is in a file in the directory images. That file has no name, so it is
// gone when the disk is closed.
func NewDisk(ctx context.Context, dir, images string, size int64) (*Disk, error) {
	d := &Disk{Dir: dir}
	if err := d.create(ctx, images, size); err != nil {
		return nil, errors.Join(fmt.Errorf("disk %s: %w", dir, err), d.Close())
	}
	return d, nil
}

func (d *Disk) create(ctx context.Context, images string, size int64) error {
	if err := os.MkdirAll(d.Dir, 0o755); err != nil {
		return err
	}
	image, err := os.CreateTemp(images, "disk-")
	if err != nil {
		return err
	}
	err = image.Truncate(size)
	if err == nil {
		d.device, err = command(ctx, "losetup", "--find", "--show", image.Name())
	}
	if err := errors.Join(err, image.Close(), os.Remove(image.Name())); err != nil {
		return err
	}
	if _, err := command(ctx, "mkfs.ext4", "-q", "-m", "0", "-E", "lazy_itable_init=0,lazy_journal_init=0", d.device); err != nil {
		return err
	}
	return d.Mount(ctx)
}

// Mount mounts the disk again. The disk must not be mounted.
func (d *Disk) Mount(ctx context.Context) error {
	if err := retry(ctx, d.checkReleased); err != nil {
		return err
	}
	if _, err := command(ctx, "mount", "-t", "ext4", d.device, d.Dir); err != nil {
		return err
	}
	d.up = true
	return nil
}

// checkReleased fails while the previous file system exists, for example in the mount namespace that
// "ip -n" has copied. A new mount would share that file system, and its failure.
func (d *Disk) checkReleased() error {
	device, err := os.OpenFile(d.device, os.O_RDONLY|os.O_EXCL, 0)
	if err != nil {
		return err
	}
	return device.Close()
}

// retry calls try until it succeeds, for at most ten seconds, and returns its last error.
func retry(ctx context.Context, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for {
		err := try()
		if err == nil {
			return nil
		}
		if sleep.For(ctx, 20*time.Millisecond) != nil {
			return err
		}
	}
}

// Fail makes all further writes and syncs fail. Data that has not been synced
// is lost. Reads of cached data still work.
func (d *Disk) Fail() error { return shutDown(d.Dir) }

// Unmount unmounts the disk, which must not be in use.
func (d *Disk) Unmount(ctx context.Context) error {
	if !d.up {
		return nil
	}
	// Another process may still use the disk briefly, for example as its working directory.
	err := retry(ctx, func() error {
		_, err := command(ctx, "umount", d.Dir)
		return err
	})
	if err != nil {
		return err
	}
	d.up = false
	return nil
}

// Fill fills the disk, but leaves the given number of bytes free.
func (d *Disk) Fill(but int64) error {
	if err := d.Free(); err != nil {
		return err
	}
	space, err := durablefs.SpaceOf(d.Dir)
	if err != nil {
		return err
	}
	f, err := os.Create(filepath.Join(d.Dir, ballast))
	if err != nil {
		return err
	}
	return errors.Join(allocate(f, int64(space.Free)-but), f.Close())
}

// Free frees the space that Fill has taken, durably.
func (d *Disk) Free() error {
	err := os.Remove(filepath.Join(d.Dir, ballast))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return syncDir(d.Dir)
}

func syncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Close removes the disk with all its data. The disk must not be in use.
func (d *Disk) Close() error {
	ctx := context.Background()
	err := d.Unmount(ctx)
	if d.device != "" {
		_, detach := command(ctx, "losetup", "--detach", d.device)
		err = errors.Join(err, detach)
		d.device = ""
	}
	return err
}

// command runs a program and returns its output.
func command(ctx context.Context, name string, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, name, args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, bytes.TrimSpace(exit.Stderr))
	}
	return strings.TrimSpace(string(out)), err
}
