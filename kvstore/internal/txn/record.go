package txn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// IntentSpace and DecisionSpace are the first byte of the keys under which a partition stores each
// [Intent] and each [decision]. These two are called records. They are ordinary values, so they are
// replicated, copied and compared like the data of clients.
//
// The rest of the key is a small number, the slot of the record. A new record takes the lowest slot
// that is not in use. So a primary overwrites the same few keys again and again, and most records
// are replaced in memory before they would be written to the storage. The values are:
//
//	intent   = ID | list of keys [ | 1, for a large request ]
//	decision = ID | list of (partition | log position of the intent | effects) [ | size of a piece ... ]
//
// The decision of a large request has no effects, because these are staged: see [PieceSpace]. It has
// the size of the largest piece for each item of its list instead.
//
// Slot 0 of DecisionSpace has no decision, but an empty value. A primary rewrites it when it deletes
// decisions. From its version, a primary before protocol 7 learns that transactions have committed.
const (
	IntentSpace   = 3
	DecisionSpace = 4
)

// recordKey returns the key of an intent or a decision. space is [IntentSpace] or [DecisionSpace],
// which explain slots.
func recordKey(space byte, slot uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{space}, slot)
}

func slotOf(key []byte) (uint32, error) {
	if len(key) != 5 {
		return 0, fmt.Errorf("the key %q has no slot", key)
	}
	return binary.BigEndian.Uint32(key[1:]), nil
}

// Home is the number of the partition in which a transaction commits. Its primary coordinates the
// transaction and runs its commands, and its log says whether the transaction has committed.
//
// For example, "RENAME a b" has a in partition 2 and b in partition 5, and the router chooses 5 as
// the home. The primary of 5 then asks partition 2 to lock a. It needs no lock on b, because it
// commits while it holds the latch of b.
type Home = uint32

// ID names one attempt of a transaction. A coordinator that releases its locks and starts again
// takes a new ID. Only the primary of Home in Epoch can commit the attempt. Seq counts the attempts
// that this primary has begun.
//
// For example, 5.3.17 is the 17th attempt that the primary of partition 5 has begun in epoch 3. Other
// partitions store this ID with their locks, and so know which partition to ask if the coordinator
// fails.
type ID struct {
	Home       Home
	Epoch, Seq uint64
}

func (id ID) String() string { return fmt.Sprintf("%d.%d.%d", id.Home, id.Epoch, id.Seq) }

// Intent is the record with which a partition locks some of its keys for a transaction. It is the
// "prepared" state of two-phase commit, but has no new values: these are not known yet. Until a
// [Finish] deletes the intent, all other requests for the keys wait, also those that only read. The
// intent is in the partition's log, so the lock survives a failover.
//
// For example, for "RENAME a b" with its [Home] in partition 5, the partition of a stores the intent
// {ID: 5.3.17, Keys: [a]}. A "GET a" then waits until the transaction has deleted a, or has given
// up.
type Intent struct {
	ID ID
	// Keys are the names that clients use, without the byte for the database. So the intent locks
	// each name in all databases.
	Keys [][]byte
	// Large is set for a large request, which may keep the keys locked for seconds.
	Large bool
}

func (i *Intent) encode() []byte {
	size := maxHeaderBytes
	for _, key := range i.Keys {
		size += binary.MaxVarintLen16 + len(key)
	}
	b := make([]byte, 0, size)
	b = appendID(b, i.ID)
	b = binary.AppendUvarint(b, uint64(len(i.Keys)))
	for _, key := range i.Keys {
		b = message.AppendBytes(b, key)
	}
	if i.Large {
		b = append(b, 1)
	}
	return b
}

// DecodeIntent decodes a value of [IntentSpace]. The keys of the result point into b.
func DecodeIntent(b []byte) (Intent, error) {
	d := message.NewDecoder(b)
	i := Intent{ID: readID(&d)}
	count := d.Count()
	i.Keys = slices.Grow(i.Keys, count)
	for range count {
		i.Keys = append(i.Keys, d.Bytes())
	}
	i.Large = d.More() && d.Byte() != 0
	return i, d.End()
}

// writeSet is what a committed transaction writes to the keys of one [Intent]. The [Home] keeps it in
// its [decision], and sends it to the partition of the intent in a [Finish].
type writeSet struct {
	partition uint32
	// intent identifies the intent, by its position in the log of the partition that stores it.
	intent  partition.Position
	effects []effect.Effect
	// pieceBytes is positive if the writes are not in effects, but staged in the partition of the intent.
	// It is the size of their largest piece.
	pieceBytes int
}

// isFor reports whether these are the writes for the intent at a position in the log of a
// partition.
func (s writeSet) isFor(partitionID uint32, intent partition.Position) bool {
	return s.partition == partitionID && s.intent == intent
}

// indexOfWriteSet returns the index of the [writeSet] for an intent, or -1 if the transaction
// writes none of the intent's keys.
func indexOfWriteSet(writeSets []writeSet, partitionID uint32, intent partition.Position) int {
	return slices.IndexFunc(writeSets, func(s writeSet) bool { return s.isFor(partitionID, intent) })
}

// sortWrites divides the writes of a transaction's commands. Those to the keys in remote, which are
// locked, get their versions, and form one [writeSet] for each intent. The others are in the [Home].
func sortWrites(all []effect.Effect, remote map[string]*command.Remote) (local []effect.Effect, writeSets []writeSet) {
	for _, e := range all {
		key := remote[string(command.NameOf(e.Key))]
		if key == nil {
			local = append(local, e)
			continue
		}
		i := indexOfWriteSet(writeSets, key.Partition, key.Version)
		if i < 0 {
			i = len(writeSets)
			writeSets = append(writeSets, writeSet{partition: key.Partition, intent: key.Version})
		}
		e.Version = e.VersionIn(key.Version)
		writeSets[i].effects = effect.Add(writeSets[i].effects, e)
	}
	return local, writeSets
}

// maxHeaderBytes is an upper bound for the numbers at the start of a record, or of one of its write sets.
const maxHeaderBytes = 5 * binary.MaxVarintLen64

func encodeDecision(id ID, writeSets []writeSet) []byte {
	size := maxHeaderBytes
	for _, s := range writeSets {
		size += maxHeaderBytes + effect.Size(effect.Entry{Effects: s.effects})
	}
	b := make([]byte, 0, size)
	b = appendID(b, id)
	b = binary.AppendUvarint(b, uint64(len(writeSets)))
	for _, s := range writeSets {
		b = binary.AppendUvarint(b, uint64(s.partition))
		b = appendPosition(b, s.intent)
		b = appendEffects(b, s.effects)
	}
	for _, s := range writeSets {
		if s.pieceBytes > 0 { // that is so for all or none
			b = binary.AppendUvarint(b, uint64(s.pieceBytes))
		}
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
	if d.More() {
		for i := range writeSets {
			writeSets[i].pieceBytes = int(d.Unsigned())
		}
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
