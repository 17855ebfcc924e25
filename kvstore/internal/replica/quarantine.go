package replica

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

func (n *Node) quarantineOptions() engine.QuarantineOptions {
	return engine.QuarantineOptions{
		Advice:           "Save the keys with kvctl quarantine export, then run kvctl quarantine dismiss",
		NeedsEarlierData: needsEarlierData,
		Salvage:          n.salvage,
	}
}

func (n *Node) salvage(partition uint32) (engine.Snapshot, error) {
	if n.storage.Condition(partition) != storage.Discarded && !n.storage.Unrepairable(partition) {
		return nil, errors.New("the replica is corrupt, and is being repaired first")
	}
	readable, err := n.storage.Salvage(partition)
	if err != nil {
		return nil, forEngine(err)
	}
	return snapshot{readable}, nil
}

// needsEarlierData reports whether an entry writes a collection with pages. The entry has only the pages
// that change, so an export of that key needs the storage too.
func needsEarlierData(entry []byte) bool {
	decoded, err := effect.Decode(entry)
	return err != nil || slices.ContainsFunc(decoded.Effects, func(e effect.Effect) bool {
		return e.Type.IsCollection() && collection.Generation(e.Value) != 0
	})
}
