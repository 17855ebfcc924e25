package main

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

// calledFile is the file in DATA_DIR with which the library records that a cluster has called for the node.
const calledFile = "clusterkit-called.json"

// errStartsAgain ends a node that is about to start again, with an empty data directory.
var errStartsAgain = errors.New("the node starts again")

// leaveSecondCluster closes a store that has ended with [clusterkit.ErrSecondCluster]. If no client has
// written to it, the result is errStartsAgain, and the node rejoins the cluster that calls.
func (c *config) leaveSecondCluster(cause error, store *kvstore.Store, log *slog.Logger) error {
	_ = store.Close() // the cause is the error that matters, and a damaged WAL does not count as unused
	if !isUnused(store.ClusterKit(), c.control.DataDir) {
		return cause
	}
	archive, err := archiveSecondCluster(c.control.DataDir)
	if err != nil {
		return errors.Join(cause, fmt.Errorf("DATA_DIR: the node's files cannot be moved aside: %w", err))
	}
	log.Info("rejoining, because no client has written to the second cluster; its files were moved aside", "directory", archive)
	return errStartsAgain
}

// isUnused reports whether this process has created the cluster of a closed store, and no client
// has changed its keys or users.
func isUnused(ck *clusterkit.ClusterKit, dataDir string) bool {
	if m := ck.Map(); ck.Returning() || m != nil && len(m.Metadata) > 0 {
		return false
	}
	ends, err := engine.LogEnds(filepath.Join(dataDir, "kv"))
	for _, end := range ends {
		if end.Last.LSN > 1 { // a primary begins with an empty entry
			return false
		}
	}
	return err == nil
}

// archiveSecondCluster moves the files of the node into a new directory, and returns its path. The
// identity goes last, so after a crash the node still refuses to start.
func archiveSecondCluster(dataDir string) (string, error) {
	const identityFile = "clusterkit.json"
	entries, err := os.ReadDir(dataDir)
	if err != nil {
		return "", err
	}
	archive, err := os.MkdirTemp(dataDir, "second-cluster-")
	if err != nil {
		return "", err
	}
	move := func(name string) error { return os.Rename(filepath.Join(dataDir, name), filepath.Join(archive, name)) }
	for _, entry := range entries {
		name := entry.Name()
		if name == "kv" || name == "raft" || strings.HasPrefix(name, "clusterkit-") && name != calledFile {
			err = errors.Join(err, move(name))
		}
	}
	if err := errors.Join(err, durablefs.OS.SyncDir(archive), durablefs.OS.SyncDir(dataDir)); err != nil {
		return "", err
	}
	return archive, move(identityFile)
}
