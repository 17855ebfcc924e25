package inject

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func open(t *testing.T) *Disk {
	t.Helper()
	need.Met(t, LacksForDisks(t.Context()))
	d, err := NewDisk(t.Context(), filepath.Join(t.TempDir(), "disk"), t.TempDir(), 64<<20)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return d
}

// Synced data survives a power cut. Data that was written without a sync does
// not, whether by a system call or through a mapped file.
func TestPowerCut(t *testing.T) {
	d := open(t)
	content := bytes.Repeat([]byte("content "), 1<<10)
	write := func(name string, sync bool) *os.File {
		t.Helper()
		f, err := os.Create(filepath.Join(d.Dir, name))
		if err == nil {
			_, err = f.Write(content)
		}
		if err == nil && sync {
			err = f.Sync()
		}
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	synced, forgotten := write("synced", true), write("forgotten", false)
	if _, err := synced.WriteAt([]byte("changed"), 0); err != nil {
		t.Fatal(err)
	}
	if err := d.Fail(); err != nil {
		t.Fatal(err)
	}
	if err := synced.Sync(); !errors.Is(err, syscall.EIO) {
		t.Errorf("sync of a failed disk: %v", err)
	}
	if _, err := os.Create(filepath.Join(d.Dir, "new")); err == nil {
		t.Error("a failed disk accepts new files")
	}
	if err := errors.Join(synced.Close(), forgotten.Close()); err != nil {
		t.Fatal(err)
	}
	if err := d.Unmount(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := d.Mount(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(filepath.Join(d.Dir, "synced")); err != nil || !bytes.Equal(got, content) {
		t.Errorf("synced data after the power cut: %.20q, %v", got, err)
	}
	if got, err := os.ReadFile(filepath.Join(d.Dir, "forgotten")); err == nil && len(got) > 0 {
		t.Errorf("data without a sync survived: %d bytes", len(got))
	}
}

func TestFull(t *testing.T) {
	d := open(t)
	const left = 8 << 20
	if err := d.Fill(left); err != nil {
		t.Fatal(err)
	}
	if free, err := durablefs.OS.Free(d.Dir); err != nil || free > left || free < left/2 {
		t.Errorf("%d bytes are free, %v", free, err)
	}
	if err := d.Fill(0); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(d.Dir, "more"), make([]byte, left), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a full disk accepted more data: %v", err)
	}
	for range 2 {
		if err := d.Free(); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(d.Dir, "more"), make([]byte, left), 0o600); err != nil {
		t.Error(err)
	}
}

// After a power cut, the space that Free has returned is still free.
func TestFreeIsDurable(t *testing.T) {
	d := open(t)
	if err := d.Fill(8 << 20); err != nil {
		t.Fatal(err)
	}
	if err := syncDir(d.Dir); err != nil { // otherwise the power cut would remove the file in any case
		t.Fatal(err)
	}
	if err := errors.Join(d.Free(), d.Fail(), d.Unmount(t.Context()), d.Mount(t.Context())); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(d.Dir, ballast)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("after the power cut: %v, want that the file does not exist", err)
	}
}

func TestCloseLeavesNothing(t *testing.T) {
	need.Met(t, LacksForDisks(t.Context()))
	dir, images := t.TempDir(), t.TempDir()
	d, err := NewDisk(t.Context(), dir, images, 64<<20)
	if err != nil {
		t.Fatal(err)
	}
	device := d.device
	for range 2 {
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if used, err := command(t.Context(), "losetup", "--list", "--noheadings", "--output", "BACK-FILE"); err != nil || strings.Contains(used, images) {
		t.Errorf("%s still has its image: %q, %v", device, used, err)
	}
	if _, err := NewDisk(t.Context(), dir, images, 1); err == nil {
		t.Error("made a disk of one byte")
	}
	for _, name := range []string{dir, images} {
		if left, err := os.ReadDir(name); err != nil || len(left) > 0 {
			t.Errorf("%s still has %v, %v", name, left, err)
		}
	}
}

// Disks with their images in one directory do not share their content, even if their
// nodes have the same name.
func TestDisksAreApart(t *testing.T) {
	need.Met(t, LacksForDisks(t.Context()))
	images := t.TempDir()
	var disks []*Disk
	for range 2 {
		d, err := NewDisk(t.Context(), filepath.Join(t.TempDir(), "node-1"), images, 64<<20)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		})
		disks = append(disks, d)
	}
	for _, d := range disks {
		if err := os.WriteFile(filepath.Join(d.Dir, "file"), []byte(d.Dir), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, d := range disks { // from the disk, not from the page cache
		if err := errors.Join(d.Unmount(t.Context()), d.Mount(t.Context())); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(filepath.Join(d.Dir, "file")); err != nil || string(got) != d.Dir {
			t.Errorf("%s has %q, %v", d.Dir, got, err)
		}
	}
}

func TestAFailedDiskRecoversAlthoughAnotherProcessHoldsItBriefly(t *testing.T) {
	for name, script := range map[string]string{
		"in a mount namespace":     `exec unshare --mount sh -c 'echo; sleep 0.3'`,
		"as its working directory": `cd "$0" && echo && sleep 0.3`,
	} {
		t.Run(name, func(t *testing.T) {
			d := open(t)
			holder := exec.CommandContext(t.Context(), "sh", "-c", script, d.Dir)
			ready, err := holder.StdoutPipe()
			if err := errors.Join(err, holder.Start()); err != nil {
				t.Fatal(err)
			}
			_, err = ready.Read(make([]byte, 1))
			if err := errors.Join(err, d.Fail(), d.Unmount(t.Context()), d.Mount(t.Context()), holder.Wait()); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(d.Dir, "new"), nil, 0o600); err != nil {
				t.Error(err)
			}
		})
	}
}
