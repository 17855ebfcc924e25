package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// CheckUnshared returns an error if the directory contains a link, through which a copy
// could write to its original. It skips the subdirectories that it cannot read.
func (d *Dir) CheckUnshared() error {
	return fs.WalkDir(os.DirFS(d.Path), ".", func(name string, entry fs.DirEntry, _ error) error {
		if entry == nil || entry.IsDir() {
			return nil
		}
		info, err := entry.Info()
		if err != nil {
			return fault.DataDir("%w", err)
		}
		if stat, ok := info.Sys().(*syscall.Stat_t); info.Mode()&fs.ModeSymlink != 0 || ok && stat.Nlink > 1 {
			return fault.DataDir("%q is a link, which the original may share: copy the contents, as with cp -RLp", filepath.Join(d.Path, name))
		}
		return nil
	})
}
