package testdisk

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// ErrUnmounted is returned for each change that a killed process still tries to make.
var ErrUnmounted = errors.New("testdisk: the process has been killed")

// FS is a [Disk] as one process sees it. It implements [durablefs.FS].
type FS struct{ disk *Disk }

var _ durablefs.FS = (*FS)(nil)

// change runs f with the lock of the disk, unless the process has been killed.
func (fs *FS) change(f func() error) error {
	fs.disk.mu.Lock()
	defer fs.disk.mu.Unlock()
	if fs.disk.mounted != fs {
		return ErrUnmounted
	}
	return f()
}

// MkdirAll implements [durablefs.FS].
func (fs *FS) MkdirAll(dir string) error {
	return fs.change(func() error { return os.MkdirAll(dir, 0o700) })
}

// List implements [durablefs.FS].
func (*FS) List(dir string) ([]string, error) { return durablefs.OS.List(dir) }

// Open implements [durablefs.FS].
func (fs *FS) Open(name string, create bool) (durablefs.File, error) {
	f := &file{fs: fs}
	err := fs.change(func() (err error) {
		f.File, err = os.OpenFile(name, os.O_RDWR, 0)
		if create && errors.Is(err, os.ErrNotExist) {
			f.File, err = fs.create(name)
		}
		if err != nil {
			return err
		}
		if fs.disk.files[name] == nil {
			fs.disk.files[name] = new(content)
		}
		f.content = fs.disk.files[name]
		return nil
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (fs *FS) create(name string) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	delete(fs.disk.files, name)
	dir := filepath.Dir(name)
	fs.disk.unsynced[dir] = append(fs.disk.unsynced[dir], entryChange{to: name})
	return f, nil
}

// Rename implements [durablefs.FS].
func (fs *FS) Rename(from, to string) error {
	return fs.change(func() error {
		if _, err := os.Stat(from); err != nil {
			return err
		}
		if err := fs.disk.remove(to); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		return fs.disk.move(entryChange{from: from, to: to})
	})
}

// Remove implements [durablefs.FS].
func (fs *FS) Remove(name string) error {
	return fs.change(func() error { return fs.disk.remove(name) })
}

// SyncDir implements [durablefs.FS].
func (fs *FS) SyncDir(dir string) error {
	return fs.change(func() error { return fs.disk.syncDir(filepath.Clean(dir)) })
}

// Free implements [durablefs.FS]. A killed process always has space, because a store on a full
// disk would not release its files.
func (fs *FS) Free(string) (uint64, error) {
	fs.disk.mu.Lock()
	defer fs.disk.mu.Unlock()
	if fs.disk.mounted != fs {
		return defaultFree, nil
	}
	return cmp.Or(fs.disk.free, defaultFree), nil
}
