package txn

import (
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Decided returns the ID of the transaction that a stored decision commits. value is a value of
// [DecisionSpace]. ok is false if it is damaged, or is the empty value in slot 0 of that space.
func Decided(value []byte) (id ID, ok bool) {
	id, _, err := decodeDecision(value)
	return id, err == nil
}

// RemoteWrites are the effects of a committed transaction on the keys of one intent.
type RemoteWrites struct {
	Partition uint32
	Intent    partition.Position
	Effects   []effect.Effect
}

// DecidedWrites returns what a stored decision writes in other partitions, or nil if the value is no decision.
func DecidedWrites(value []byte) (writes []RemoteWrites) {
	_, writeSets, err := decodeDecision(value)
	if err != nil {
		return nil
	}
	for _, s := range writeSets {
		writes = append(writes, RemoteWrites{Partition: s.partition, Intent: s.intent, Effects: s.effects})
	}
	return writes
}

// IntentSlot returns the slot of a key in [IntentSpace].
func IntentSlot(key []byte) (int, error) {
	slot, err := slotOf(key)
	return int(slot), err
}
