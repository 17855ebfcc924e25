package quarantine

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"os"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// A file is a sequence of records. Numbers are little-endian, and the checksum covers the rest of its record.
//
//	file   = header | entry ... | chunk ... [ | gap ] | end
//	record = CRC32C (4) | kind (1) | length (4) | epoch (8) | LSN (8) | data
//
// The header is a [Replica] in JSON. The chunks are a snapshot of the storage, and the entries are those of
// the log after that snapshot. The entries come first, so that a reader knows which items they overwrite.

// Kind is the kind of a [Record].
type Kind uint8

// The kinds of records.
const (
	header Kind = iota + 1
	Entry
	Chunk
	Gap
	end
)

// recordHead is the part of a record between its checksum and its data.
type recordHead struct {
	Kind     Kind
	Length   uint32
	Position partition.Position
}

const (
	checksumBytes = 4
	prefixBytes   = checksumBytes + 1 + 4 + 8 + 8
	// maxDataBytes is more than any entry or chunk takes.
	maxDataBytes = 2 * partition.MaxEntryBytes
)

var (
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
	errChecksum = errors.New("wrong checksum")
)

// Record is a log entry, a chunk of a snapshot, or a gap.
type Record struct {
	Kind Kind
	// Position is that of an entry.
	Position partition.Position
	Data     []byte
	// Next is the offset of the following record, or 0 if the rest of the file is unreadable.
	Next int64
}

// Writer writes the content of a file: first all entries, and then all chunks.
type Writer struct{ to io.Writer }

// Entry adds a log entry.
func (w *Writer) Entry(e partition.Entry) error { return w.write(Entry, e.Position(), e.Data) }

// Chunk adds a chunk of the snapshot.
func (w *Writer) Chunk(data []byte) error { return w.write(Chunk, partition.Position{}, data) }

// Gap records that the snapshot lacks keys, because the replica was corrupt.
func (w *Writer) Gap() error { return w.write(Gap, partition.Position{}, nil) }

func (w *Writer) write(kind Kind, at partition.Position, data []byte) error {
	head := recordHead{Kind: kind, Length: uint32(len(data)), Position: at}
	prefix, err := binary.Append(make([]byte, checksumBytes, prefixBytes), binary.LittleEndian, head)
	if err != nil {
		return err
	}
	binary.LittleEndian.PutUint32(prefix, checksum(prefix, data))
	if _, err := w.to.Write(prefix); err != nil {
		return err
	}
	_, err = w.to.Write(data)
	return err
}

func checksum(prefix, data []byte) uint32 {
	return crc32.Update(crc32.Checksum(prefix[checksumBytes:], castagnoli), castagnoli, data)
}

func writeFile(to io.Writer, replica Replica, fill func(*Writer) error) error {
	description, err := json.Marshal(replica)
	if err != nil {
		return err
	}
	w := &Writer{to}
	if err := w.write(header, partition.Position{}, description); err != nil {
		return err
	}
	if err := fill(w); err != nil {
		return err
	}
	return w.write(end, partition.Position{}, nil)
}

// Records returns the entries and chunks of a replica from an offset on, which is 0 or a [Record.Next].
// A corrupt record reads as a [Gap]. The sequence ends after an error.
func (d *Dir) Records(replica Replica, offset int64) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		f, err := os.Open(d.file(replica.ID))
		if err != nil {
			yield(Record{}, err)
			return
		}
		defer func() { _ = f.Close() }()
		for next := offset; ; {
			record, err := readRecord(f, next)
			if err != nil {
				record = gapBefore(f, record.Next)
			}
			if record.Kind == end {
				return
			}
			if record.Kind != header && !yield(record, nil) {
				return
			}
			if record.Next == 0 {
				return
			}
			next = record.Next
		}
	}
}

// gapBefore returns the gap that replaces a corrupt record. That record's length may be wrong too, so the
// file continues only if an intact record follows.
func gapBefore(f io.ReaderAt, next int64) Record {
	if _, err := readRecord(f, next); err != nil {
		next = 0
	}
	return Record{Kind: Gap, Next: next}
}

func readHeader(name string) (replica Replica, err error) {
	f, err := os.Open(name)
	if err != nil {
		return replica, err
	}
	defer func() { _ = f.Close() }()
	record, err := readRecord(f, 0)
	if err == nil {
		err = json.Unmarshal(record.Data, &replica)
	}
	if err != nil {
		return replica, fmt.Errorf("the header of %s is corrupt: %w", name, err)
	}
	replica.Bytes, err = f.Seek(0, io.SeekEnd)
	return replica, err
}

// readRecord returns [Record.Next] even with a wrong checksum.
func readRecord(f io.ReaderAt, offset int64) (Record, error) {
	prefix := make([]byte, prefixBytes)
	if _, err := f.ReadAt(prefix, offset); err != nil {
		return Record{}, err
	}
	var head recordHead
	if _, err := binary.Decode(prefix[checksumBytes:], binary.LittleEndian, &head); err != nil {
		return Record{}, err
	}
	if head.Length > maxDataBytes {
		return Record{}, errChecksum
	}
	data := make([]byte, head.Length)
	if _, err := f.ReadAt(data, offset+prefixBytes); err != nil {
		return Record{}, err
	}
	next := offset + prefixBytes + int64(len(data))
	if checksum(prefix, data) != binary.LittleEndian.Uint32(prefix) {
		return Record{Next: next}, errChecksum
	}
	return Record{Kind: head.Kind, Position: head.Position, Data: data, Next: next}, nil
}
