package main

import (
	"fmt"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// checkDataDir refuses a directory whose format is unknown. It writes nothing.
func checkDataDir(dir string) error {
	if err := clusterkit.CheckDataDir(dir); err != nil {
		return err
	}
	if exists(filepath.Join(dir, "kv", "data", "MANIFEST")) && !exists(filepath.Join(dir, "clusterkit.json")) {
		return usageError{fmt.Errorf("DATA_DIR: %q has data but no clusterkit.json, which names their format: restore the directory, or start with an empty one", dir)}
	}
	return nil
}
