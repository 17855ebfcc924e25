package lostwrites

import (
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// A transaction is acknowledged before all its writes are applied. A page therefore has the records
// from which the client can complete it.

func (r *pageReader) addIntent(key []byte, at partition.Position) {
	slot, err := txn.IntentSlot(key)
	if err != nil {
		r.page.Incomplete = true
		return
	}
	r.page.Intents = append(r.page.Intents, api.QuarantinedIntent{Slot: slot, Position: api.LogPosition(at)})
}

func (r *pageReader) addStaged(piece effect.Effect, at partition.Position) {
	slot, index, keyErr := txn.SplitPieceKey(piece.Key)
	entry, valueErr := effect.Decode(piece.Value)
	if keyErr != nil || valueErr != nil {
		r.page.Incomplete = true
		return
	}
	r.page.Staged = append(r.page.Staged, api.StagedWrites{Slot: slot, Index: index, Changes: r.changes(entry.Effects, at)})
}

func (r *pageReader) addDecision(value []byte) {
	for _, writes := range txn.DecidedWrites(value) {
		r.page.Decided = append(r.page.Decided, api.DecidedWrites{
			Partition: int(writes.Partition),
			Intent:    api.LogPosition(writes.Intent),
			Changes:   r.changes(writes.Effects, writes.Intent),
		})
	}
}

func (r *pageReader) changes(effects []effect.Effect, at partition.Position) (changes []api.Change) {
	for write := range feature.ClientWrites(effect.Entry{Effects: effects}) {
		changes = append(changes, write.StoredChange(at, r.clock))
	}
	return changes
}
