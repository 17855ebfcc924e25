package txn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Intents and decisions are values in key spaces of their own, so they are replicated, copied and
// compared like all others. The rest of the key is the number of a slot. A primary uses few slots
// again and again, so most records never reach the storage.
//
//	intent   = ID | list of keys
//	decision = ID | list of (partition | position of the intent | effects)
//
// The version of the empty value in decision slot 0 is the position of the last deleted decision.
const (
	IntentSpace   = 3
	DecisionSpace = 4
)

func recordKey(space byte, slot uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{space}, slot)
}

func slotOf(key []byte) (uint32, error) {
	if len(key) != 5 {
		return 0, fmt.Errorf("the key %q has no slot", key)
	}
	return binary.BigEndian.Uint32(key[1:]), nil
}

// ID names one attempt of a transaction. Only the primary of Home in Epoch can commit it.
type ID struct {
	Home       uint32
	Epoch, Seq uint64
}

func (id ID) String() string { return fmt.Sprintf("%d.%d.%d", id.Home, id.Epoch, id.Seq) }

// Intent locks keys of one partition for a transaction.
type Intent struct {
	ID ID
	// Keys are the names that clients use. The lock covers them in all key spaces.
	Keys [][]byte
}

func (i *Intent) encode() []byte {
	b := make([]byte, 0, 48)
	b = appendID(b, i.ID)
	b = binary.AppendUvarint(b, uint64(len(i.Keys)))
	for _, key := range i.Keys {
		b = message.AppendBytes(b, key)
	}
	return b
}

// DecodeIntent decodes a value of [IntentSpace]. The result shares its memory.
func DecodeIntent(b []byte) (Intent, error) {
	d := message.NewDecoder(b)
	i := Intent{ID: readID(&d)}
	for range d.Count() {
		i.Keys = append(i.Keys, d.Bytes())
	}
	return i, d.End()
}

// share is what a committed transaction writes to the keys of one intent.
type writeSet struct {
	partition uint32
	intent    partition.Position
	effects   []effect.Effect
}

// isFor reports whether the share belongs to an intent in a partition.
func (s writeSet) isFor(partitionID uint32, intent partition.Position) bool {
	return s.partition == partitionID && s.intent == intent
}

// indexOfShare returns the index of the share for an intent, or -1.
func indexOfWriteSet(writeSets []writeSet, partitionID uint32, intent partition.Position) int {
	return slices.IndexFunc(writeSets, func(s writeSet) bool { return s.isFor(partitionID, intent) })
}

func encodeDecision(id ID, writeSets []writeSet) []byte {
	b := make([]byte, 0, 64)
	b = appendID(b, id)
	b = binary.AppendUvarint(b, uint64(len(writeSets)))
	for _, s := range writeSets {
		b = binary.AppendUvarint(b, uint64(s.partition))
		b = appendPosition(b, s.intent)
		b = appendEffects(b, s.effects)
	}
	return b
}

func decodeDecision(b []byte) (id ID, writeSets []writeSet, err error) {
	d := message.NewDecoder(b)
	id = readID(&d)
	for range d.Count() {
		partitionID := uint32(d.Unsigned())
		intent := readPosition(&d)
		entry, entryErr := effect.Decode(d.Bytes())
		err = errors.Join(err, entryErr)
		writeSets = append(writeSets, writeSet{partition: partitionID, intent: intent, effects: entry.Effects})
	}
	return id, writeSets, errors.Join(err, d.End())
}

func appendEffects(b []byte, effects []effect.Effect) []byte {
	entry := effect.Entry{Effects: effects}
	size := effect.Size(entry)
	b = binary.AppendUvarint(b, uint64(size))
	b = slices.Grow(b, size)
	return effect.Append(b, entry)
}

func appendID(b []byte, id ID) []byte {
	b = binary.AppendUvarint(b, uint64(id.Home))
	b = binary.AppendUvarint(b, id.Epoch)
	return binary.AppendUvarint(b, id.Seq)
}

func readID(d *message.Decoder) ID {
	return ID{Home: uint32(d.Unsigned()), Epoch: d.Unsigned(), Seq: d.Unsigned()}
}

func appendPosition(b []byte, at partition.Position) []byte {
	b = binary.AppendUvarint(b, at.Epoch)
	return binary.AppendUvarint(b, at.LSN)
}

func readPosition(d *message.Decoder) partition.Position {
	return partition.Position{Epoch: d.Unsigned(), LSN: d.Unsigned()}
}
