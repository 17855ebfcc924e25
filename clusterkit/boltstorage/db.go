package boltstorage

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit"
)

// OpenDB returns a durable DB in the file items.db of the node's Options.DataDir. It is [Open] with
// [PurgeTombstones], followed by [clusterkit.NewDB] with a seal and group commit. Call it once, on every
// node, before the start. The node closes the file when it stops, even if it has never started.
func OpenDB(ck *clusterkit.ClusterKit) (*clusterkit.DB, error) {
	options := ck.Options()
	if ck.Started() {
		return nil, errors.New("boltstorage: the node is already started or stopped: call OpenDB before Start or Run")
	}
	if options.VolatileStore {
		return nil, fmt.Errorf("boltstorage: %w VolatileStore: OpenDB keeps its data on disk, so remove this option", clusterkit.ErrOptions)
	}
	store, err := Open(filepath.Join(options.DataDir, "items.db"), PurgeTombstones)
	if err != nil {
		return nil, err
	}
	storage := store.Storage()
	storage.Close = store.Close
	db := clusterkit.NewDB(ck, storage)
	db.GroupCommit(store.StoreAll)
	return db, nil
}
