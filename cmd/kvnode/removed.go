package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// removedDir is a directory in DATA_DIR. It marks the node as removed from its cluster, and
// receives the node's files before the node joins again.
const removedDir = "decommissioned"

// reportsRemoval reports whether an error says that the cluster has removed this node. A node that
// was down at the time learns it only from the text with which the cluster rejects its start.
func reportsRemoval(err error) bool {
	if errors.Is(err, clusterkit.ErrLeft) {
		return true
	}
	return errors.Is(err, clusterkit.ErrJoinRefused) && strings.Contains(err.Error(), "was removed from the cluster")
}

// markRemoved keeps the node on standby, also after a restart.
func (c *config) markRemoved() error {
	return durablefs.OS.MkdirAll(filepath.Join(c.control.DataDir, removedDir))
}

func (c *config) isRemoved() bool {
	return c.Standby != standbyOff && exists(filepath.Join(c.control.DataDir, removedDir))
}

// archiveRemoved moves the files of a removed node into a numbered directory, and returns its
// path. It deletes nothing, because a drain leaves quarantined writes behind.
//
// The last step removes the mark of the removal. So after a crash, the node is on standby again,
// and the next join moves the remaining files.
func (c *config) archiveRemoved() (string, error) {
	dataDir := c.control.DataDir
	removed := filepath.Join(dataDir, removedDir)
	entries, err := os.ReadDir(dataDir)
	if err != nil {
		return "", err
	}
	for _, entry := range entries {
		if c.outlivesNode(entry.Name()) {
			continue
		}
		if err := os.Rename(filepath.Join(dataDir, entry.Name()), filepath.Join(removed, entry.Name())); err != nil {
			return "", err
		}
	}
	if err := errors.Join(durablefs.OS.SyncDir(removed), durablefs.OS.SyncDir(dataDir)); err != nil {
		return "", err
	}
	archive := removed
	for number := 1; exists(archive); number++ {
		archive = fmt.Sprintf("%s.%d", removed, number)
	}
	if err := os.Rename(removed, archive); err != nil {
		return "", err
	}
	return archive, durablefs.OS.SyncDir(dataDir)
}

// outlivesNode reports whether an entry of DATA_DIR stays in place when the node joins again.
// That includes the files that settings name.
func (c *config) outlivesNode(name string) bool {
	if strings.HasPrefix(name, removedDir) || slices.Contains([]string{joinRequestFile, tokenFile, "lost+found"}, name) {
		return true
	}
	entry := filepath.Join(c.control.DataDir, name)
	return slices.ContainsFunc([]string{c.ConfigFile, c.JoinTokenFile, c.TLSCertFile, c.TLSKeyFile}, func(file string) bool {
		return file != "" && isWithin(entry, file)
	})
}

// isWithin reports whether a path is root itself, or lies below it.
func isWithin(root, path string) bool {
	// Abs fails only without a working directory. Rel then fails too.
	root, _ = filepath.Abs(root)
	path, _ = filepath.Abs(path)
	relative, err := filepath.Rel(root, path)
	return err == nil && filepath.IsLocal(relative)
}
