package wal

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// Entry is one entry of a partition's log. LSNs are consecutive and start at 1.
type Entry struct {
	Epoch, LSN uint64
	Data       []byte
}

// Kind is the kind of a [Record].
type Kind uint8

const (
	// KindEntry appends Entry{Epoch, LSN, Data} to the partition's log. If the log
	// already has that LSN, the entry replaces it and all entries above it.
	KindEntry Kind = 1
	// KindState replaces the partition's state, a small opaque value, by Data.
	KindState Kind = 2
	// KindReset drops all entries of the partition. The next entry follows the
	// position {Epoch, LSN}. The state is kept.
	KindReset Kind = 3
	// kindHead is written at the start of a segment. It repeats the state of the
	// partition and the last position of its log, {Epoch, LSN}, so that older
	// segments can be removed.
	kindHead Kind = 4
)

// Record is one change of the log. [Log.Append] copies Data.
type Record struct {
	Kind       Kind
	Partition  uint32
	Epoch, LSN uint64
	// Commit is only used for entries. It is the LSN through which the partition's log
	// was committed when the entry was appended. Recovery returns that of the last entry.
	Commit uint64
	Data   []byte
}

// EntryRecord returns a record that appends e to the log of partition.
func EntryRecord(partition uint32, e Entry) Record {
	return Record{Kind: KindEntry, Partition: partition, Epoch: e.Epoch, LSN: e.LSN, Data: e.Data}
}

// StateRecord returns a record that replaces the state of partition. The log
// forgets a partition with an empty state after a reset to position {0, 0}.
func StateRecord(partition uint32, state []byte) Record {
	return Record{Kind: KindState, Partition: partition, Data: state}
}

// ResetRecord returns a record that drops all entries of partition. The next entry
// follows base.
func ResetRecord(partition uint32, base partition.Position) Record {
	return Record{Kind: KindReset, Partition: partition, Epoch: base.Epoch, LSN: base.LSN}
}

func (r Record) position() partition.Position { return partition.Position{Epoch: r.Epoch, LSN: r.LSN} }

// A record has this format on disk:
//
//	CRC32C | kind (1) | partition (4) | epoch (8) | LSN (8) |
//	epoch of the entry before (8) | commit (8) | length of data (4) | data
//
// Numbers are little-endian. The CRC covers all bytes after it. It is seeded with
// the CRC of the group's identity, so that a record of another group is never
// valid.
const recordHeader = 4 + 1 + 4 + 8 + 8 + 8 + 8 + 4

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func recordSize(data int) int64 { return recordHeader + int64(data) }

func appendRecord(dst []byte, seed uint32, r Record, prevEpoch uint64) []byte {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0, byte(r.Kind))
	dst = binary.LittleEndian.AppendUint32(dst, r.Partition)
	dst = binary.LittleEndian.AppendUint64(dst, r.Epoch)
	dst = binary.LittleEndian.AppendUint64(dst, r.LSN)
	dst = binary.LittleEndian.AppendUint64(dst, prevEpoch)
	dst = binary.LittleEndian.AppendUint64(dst, r.Commit)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(r.Data)))
	sum := crc32.Update(seed, castagnoli, dst[start+4:])
	for step := range slices.Chunk(r.Data, copyStep) {
		dst = append(dst, step...)
		sum = crc32.Update(sum, castagnoli, dst[len(dst)-len(step):])
	}
	binary.LittleEndian.PutUint32(dst[start:], sum)
	return dst
}

// copyStep is how much of a record is copied at a time. Go cannot interrupt a copy, so one of a
// large entry would hold up the garbage collector, and with it the other goroutines.
const copyStep = 256 << 10

var errRecord = errors.New("damaged record")

// cutRecord decodes the first record of b and returns the remaining bytes. Data
// points into b.
func cutRecord(b []byte, seed uint32) (r Record, prevEpoch uint64, rest []byte, err error) {
	if len(b) < recordHeader {
		return Record{}, 0, nil, errRecord
	}
	length := binary.LittleEndian.Uint32(b[recordHeader-4:])
	if uint64(length) > uint64(len(b)-recordHeader) {
		return Record{}, 0, nil, errRecord
	}
	end := recordHeader + int(length)
	if crc32.Update(seed, castagnoli, b[4:end]) != binary.LittleEndian.Uint32(b) {
		return Record{}, 0, nil, errRecord
	}
	r = Record{
		Kind:      Kind(b[4]),
		Partition: binary.LittleEndian.Uint32(b[5:]),
		Epoch:     binary.LittleEndian.Uint64(b[9:]),
		LSN:       binary.LittleEndian.Uint64(b[17:]),
		Commit:    binary.LittleEndian.Uint64(b[33:]),
		Data:      b[recordHeader:end:end],
	}
	return r, binary.LittleEndian.Uint64(b[25:]), b[end:], nil
}
