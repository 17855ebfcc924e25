package datadir

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// RestoreOwner gives the files of clusterkit to the owner of the Raft directory, if this
// process runs as root. The node could not read what root has written.
func (d *Dir) RestoreOwner() (err error) {
	if os.Geteuid() != 0 {
		return nil
	}
	info, err := os.Stat(d.RaftDir())
	if err != nil {
		return fault.DataDir("%w", err)
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 {
		return nil
	}
	root, err := os.OpenRoot(d.Path)
	if err != nil {
		return fault.DataDir("%w", err)
	}
	defer func() { err = errors.Join(err, root.Close()) }()
	err = fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case strings.HasPrefix(name, "clusterkit") || name == "raft" || strings.HasPrefix(name, "raft/"):
			return root.Lchown(name, int(owner.Uid), int(owner.Gid))
		case entry.IsDir():
			return fs.SkipDir
		default:
			return nil
		}
	})
	if err != nil {
		return fault.DataDir("%w: give the files in %q to the user of the node", err, d.Path)
	}
	return nil
}
