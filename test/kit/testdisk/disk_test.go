package testdisk

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withFiles returns a disk whose directory durably has the files a and b, and a opened.
func withFiles(t *testing.T) (d *Disk, fs *FS, dir string, a durablefs.File) {
	t.Helper()
	dir = t.TempDir()
	d = New(filepath.Join(t.TempDir(), "trash"))
	fs = d.Mount()
	for _, name := range []string{"b", "a"} {
		f, err := fs.Open(filepath.Join(dir, name), true)
		must(t, err)
		t.Cleanup(func() { must(t, f.Close()) })
		must(t, f.WriteSync([]byte("old "+name), 0))
		a = f
	}
	must(t, fs.SyncDir(dir))
	return d, fs, dir, a
}

func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	names, err := durablefs.OS.List(dir)
	must(t, err)
	all := map[string]string{}
	for _, name := range names {
		b, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		all[name] = string(b)
	}
	return all
}

func TestAPowerFailureUndoesExactlyWhatWasNotSynced(t *testing.T) {
	before := map[string]string{"a": "old a", "b": "old b"}
	for name, tt := range map[string]struct {
		change func(fs *FS, dir string, a durablefs.File) error
		after  map[string]string
	}{
		"overwrite and extend": {
			func(_ *FS, _ string, a durablefs.File) error {
				return errors.Join(a.WriteDirect([]byte("new text"), 0), a.WriteDirect([]byte("N"), 0), a.WriteDirect(make([]byte, 2), 8))
			},
			map[string]string{"a": "New text\x00\x00", "b": "old b"},
		},
		"truncate": {
			func(_ *FS, _ string, a durablefs.File) error { return a.Truncate(2) },
			map[string]string{"a": "ol", "b": "old b"},
		},
		"create": {
			func(fs *FS, dir string, _ durablefs.File) error {
				c, err := fs.Open(filepath.Join(dir, "c"), true)
				if err != nil {
					return err
				}
				return errors.Join(c.WriteSync([]byte("c"), 0), c.Close())
			},
			map[string]string{"a": "old a", "b": "old b", "c": "c"},
		},
		"write and replace": {
			func(fs *FS, dir string, a durablefs.File) error {
				return errors.Join(a.WriteDirect([]byte("new"), 0), fs.Rename(filepath.Join(dir, "a"), filepath.Join(dir, "b")))
			},
			map[string]string{"b": "new a"},
		},
		"remove": {
			func(fs *FS, dir string, _ durablefs.File) error { return fs.Remove(filepath.Join(dir, "b")) },
			map[string]string{"a": "old a"},
		},
	} {
		for synced, want := range map[bool]map[string]string{false: before, true: tt.after} {
			d, fs, dir, a := withFiles(t)
			must(t, tt.change(fs, dir, a))
			if synced {
				must(t, errors.Join(a.Sync(), fs.SyncDir(dir)))
			}
			must(t, d.PowerOff())
			if got := contents(t, dir); !maps.Equal(got, want) {
				t.Errorf("%s, synced %t: the files are %q, want %q", name, synced, got, want)
			}
		}
	}
}

func TestAWriteUnderWaySurvivesAKillButNoPowerFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _, dir, a := withFiles(t)
		d.SetDelay(time.Second)
		written := make(chan error)
		go func() { written <- a.WriteSync([]byte("new"), 0) }()
		synctest.Wait()
		d.Unmount()
		d.Mount()
		if err := <-written; !errors.Is(err, ErrUnmounted) {
			t.Errorf("the killed process got %v", err)
		}
		if got := contents(t, dir)["a"]; got != "new a" {
			t.Errorf("after the kill: %q", got)
		}
		must(t, d.PowerOff())
		if got := contents(t, dir)["a"]; got != "old a" {
			t.Errorf("after the power failure: %q", got)
		}
	})
}

func TestFaults(t *testing.T) {
	d, fs, dir, a := withFiles(t)
	broken := errors.New("broken")
	d.FailSyncs(broken)
	must(t, a.WriteDirect([]byte("x"), 0))
	if err := a.WriteSync([]byte("x"), 0); !errors.Is(err, broken) {
		t.Errorf("sync: %v", err)
	}
	d.FailWrites(broken)
	if _, err := a.WriteAt([]byte("x"), 0); !errors.Is(err, broken) {
		t.Errorf("write: %v", err)
	}
	d.SetFree(7)
	if free, _ := fs.Free(dir); free != 7 {
		t.Errorf("%d bytes are free", free)
	}
}
