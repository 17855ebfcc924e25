package scan

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// A scan fails at damaged data, because another replica will repair them. If there is none, or
// none has the data, a backup salvages the partition: its scan returns all that can be read, and an
// item with [kvwire.TypeDamaged] for the rest.

// isLastCopy reports whether a partition has no second copy with all its writes.
func (sc *Scanner) isLastCopy(partition uint32) bool {
	return len(sc.core.Cluster.Map().Partitions[partition].InSync) == 1
}

// salvages reports whether the scan goes on after an error of the storage.
func (s *scan) salvages(err error) bool {
	return s.pieces && errors.Is(err, storage.ErrCorrupt) && (s.lastCopy || s.view.Unrepairable())
}

// damagedItem returns the item for a damaged value of a stored key. It returns false for a page, whose
// absence the reader notices when it assembles the collection.
func damagedItem(stored []byte) (api.ScanItem, bool) {
	database, key, ok := command.SplitKey(stored)
	return api.ScanItem{Database: database, Key: key, Type: kvwire.TypeDamaged}, ok
}

// lostKeysItem says that the partition has lost keys, whose names are unknown.
var lostKeysItem = api.ScanItem{Key: []byte{}, Type: kvwire.TypeDamaged}
