package datadir

import (
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// CheckNotReplicated returns an error for a directory of package replicated, which releases up to 0.6.0
// had. A node would ignore that data, and change the cluster so that the old program cannot return to it.
func CheckNotReplicated(path string) error {
	if !isDir(filepath.Join(path, "replicated", "log")) || !isDir(filepath.Join(path, "replicated", "state")) {
		return nil
	}
	return fault.DataDir("%q has the data of package replicated, which this release no longer has: "+
		"start a new cluster with empty directories, and move the data there (see docs/library/replicated.md)", path)
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
