package layout

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

// ErrCorrupt is returned when data on disk are damaged.
var ErrCorrupt = errors.New("storage: corrupt")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Item is a key and its value.
type Item struct {
	Key []byte
	Value
	// Unread is the size of the data if a read has left them out because they are too long.
	Unread int
	// Placeholder is set instead of the data, in snapshots and repairs.
	Placeholder *Placeholder
}

// Value is the value of a key. Its version is the position of the entry that set
// it.
type Value struct {
	Data       []byte
	Epoch, LSN uint64
	// Expires is when the value expires, on the partition's clock; 0 means never.
	// The store only keeps it: expired values stay readable until they are deleted.
	Expires uint64
	Type    valuetype.Type
}

// A value is stored in Badger in this format:
//
//	format (1) | epoch (8) | LSN (8) | expiry (8) | CRC32C (4) | data
//
// The upper four bits of the first byte have the type. The CRC covers the partition, the key,
// the numbers, the data, and a type other than string. The data of a large
// value are in the value log, and their place is stored instead:
//
//	file (4) | offset (4) | length (4)
const (
	FormatSmall = 1
	FormatLarge = 2
	ValueHeader = 1 + 8 + 8 + 8 + 4

	formatBits = 4
)

// Threshold is the size from which data are written to the value log. Readers need not know it,
// because each value names its format.
type Threshold int

// LargeValue is the default [Threshold]. Larger values would be read faster from Badger's tables, as
// long as those fit into the page cache. But their compactions take more CPU time, and more memory
// than a small node has. BenchmarkThreshold shows both.
const LargeValue = valuelog.MinValue

// Large reports whether n bytes of data go to the value log.
func (t Threshold) Large(n int) bool { return n >= int(t) }

// ValueCRC returns the checksum that belongs into the header of a value.
func ValueCRC(partition uint32, key []byte, v Value) uint32 {
	var b [28]byte
	binary.LittleEndian.PutUint32(b[:], partition)
	binary.LittleEndian.PutUint64(b[4:], v.Epoch)
	binary.LittleEndian.PutUint64(b[12:], v.LSN)
	binary.LittleEndian.PutUint64(b[20:], v.Expires)
	crc := crc32.Checksum(b[:], castagnoli)
	crc = crc32.Update(crc, castagnoli, key)
	crc = crc32.Update(crc, castagnoli, v.Data)
	if v.Type.IsCollection() {
		crc = crc32.Update(crc, castagnoli, []byte{byte(v.Type)})
	}
	return crc
}

// AppendValue appends the stored form of v to dst. It adds the data of a large value
// to w. badgerKey is the result of [Generation.Key].
func (t Threshold) AppendValue(dst []byte, w *valuelog.Writer, badgerKey []byte, v Value, crc uint32) ([]byte, error) {
	large := t.Large(len(v.Data))
	format := byte(FormatSmall)
	if large {
		format = FormatLarge
	}
	dst = appendHeader(dst, format, v, crc)
	if !large {
		return append(dst, v.Data...), nil
	}
	at, err := w.Add(badgerKey, v.Data)
	if err != nil {
		return nil, err
	}
	return AppendLocation(dst, at), nil
}

func appendHeader(dst []byte, format byte, v Value, crc uint32) []byte {
	dst = append(dst, format|byte(v.Type)<<formatBits)
	dst = binary.LittleEndian.AppendUint64(dst, v.Epoch)
	dst = binary.LittleEndian.AppendUint64(dst, v.LSN)
	dst = binary.LittleEndian.AppendUint64(dst, v.Expires)
	return binary.LittleEndian.AppendUint32(dst, crc)
}

// AppendLocation appends the place of a large value to its header.
func AppendLocation(dst []byte, at valuelog.Location) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, at.File)
	dst = binary.LittleEndian.AppendUint32(dst, at.Offset)
	return binary.LittleEndian.AppendUint32(dst, at.Length)
}

// StoredSize returns the size of the stored form of a value with n bytes of data.
func (t Threshold) StoredSize(n int) int {
	if t.Large(n) {
		return ValueHeader + locationBytes
	}
	return ValueHeader + n
}

// Stored is the stored form of a value, with its header.
type Stored []byte

// Check returns [ErrCorrupt] unless b has the form of a value. It does not verify the checksum.
func (b Stored) Check() error {
	if len(b) >= ValueHeader && b.valueType().Valid() {
		if b.Format() == FormatSmall || b.Format() == FormatLarge && len(b) == ValueHeader+locationBytes {
			return nil
		}
	}
	return fmt.Errorf("%w: not a value", ErrCorrupt)
}

// Format returns FormatSmall or FormatLarge, if b is intact.
func (b Stored) Format() byte { return b[0] & (1<<formatBits - 1) }

func (b Stored) valueType() valuetype.Type { return valuetype.Type(b[0] >> formatBits) }

// Intact reports whether Check finds no error.
func (b Stored) Intact() bool { return b.Check() == nil }

const locationBytes = 3 * 4

// Location returns where the data of a large value are. It is empty for others.
func (b Stored) Location() valuelog.Location {
	if b.Format() != FormatLarge {
		return valuelog.Location{}
	}
	return valuelog.Location{
		File:   binary.LittleEndian.Uint32(b[ValueHeader:]),
		Offset: binary.LittleEndian.Uint32(b[ValueHeader+4:]),
		Length: binary.LittleEndian.Uint32(b[ValueHeader+8:]),
	}
}

// WithoutData returns what the header tells about the value.
func (b Stored) WithoutData() Value {
	return Value{
		Epoch:   binary.LittleEndian.Uint64(b[1:]),
		LSN:     binary.LittleEndian.Uint64(b[9:]),
		Expires: binary.LittleEndian.Uint64(b[17:]),
		Type:    b.valueType(),
	}
}

// Size returns about how many bytes the value takes, wherever they are.
func (b Stored) Size() int { return len(b) + int(b.Location().Length) }

// CRC returns the checksum of the whole value.
func (b Stored) CRC() uint32 { return binary.LittleEndian.Uint32(b[ValueHeader-4:]) }

// Hasher computes the contribution of an item to the digest of its partition.
type Hasher struct{ buf []byte }

// Hash returns the contribution of an item. It covers the data through the CRC in
// the header.
func (h *Hasher) Hash(b Stored, key []byte) uint64 {
	h.buf = append(append(h.buf[:0], b[1:ValueHeader]...), key...)
	return xxhash.Sum64(h.buf) + uint64(b.valueType())
}
