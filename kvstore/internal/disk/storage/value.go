package storage

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"runtime/debug"

	"github.com/cespare/xxhash/v2"
	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/valuelog"
)

// Value is the value of a key. Its version is the position of the entry that set
// it.
type Value struct {
	Data       []byte
	Epoch, LSN uint64
	// Expires is when the value expires, on the partition's clock; 0 means never.
	// The store only keeps it: expired values stay readable until they are deleted.
	Expires uint64
}

// A value is stored in Badger in this format:
//
//	format (1) | epoch (8) | LSN (8) | expiry (8) | CRC32C (4) | data
//
// The CRC covers the partition, the key, the numbers and the data. The data of a large
// value are in the value log, and their place is stored instead:
//
//	file (4) | offset (4) | length (4)
const (
	formatSmall = 1
	formatLarge = 2
	valueHeader = 1 + 8 + 8 + 8 + 4
	// largeValue is the size from which data are in the value log. Smaller data take
	// little more space in Badger than their place would.
	largeValue = valuelog.MinValue
)

func valueCRC(partition uint32, key []byte, v Value) uint32 {
	var b [28]byte
	binary.LittleEndian.PutUint32(b[:], partition)
	binary.LittleEndian.PutUint64(b[4:], v.Epoch)
	binary.LittleEndian.PutUint64(b[12:], v.LSN)
	binary.LittleEndian.PutUint64(b[20:], v.Expires)
	crc := crc32.Checksum(b[:], castagnoli)
	crc = crc32.Update(crc, castagnoli, key)
	return crc32.Update(crc, castagnoli, v.Data)
}

// appendValue appends the stored form of v to dst. It adds the data of a large value
// to w.
func appendValue(dst []byte, w *valuelog.Writer, g generation, key []byte, v Value, crc uint32) ([]byte, error) {
	large := len(v.Data) >= largeValue
	format := byte(formatSmall)
	if large {
		format = formatLarge
	}
	dst = append(dst, format)
	dst = binary.LittleEndian.AppendUint64(dst, v.Epoch)
	dst = binary.LittleEndian.AppendUint64(dst, v.LSN)
	dst = binary.LittleEndian.AppendUint64(dst, v.Expires)
	dst = binary.LittleEndian.AppendUint32(dst, crc)
	if !large {
		return append(dst, v.Data...), nil
	}
	at, err := w.Add(g.key(key), v.Data)
	if err != nil {
		return nil, err
	}
	return appendLocation(dst, at), nil
}

func appendLocation(dst []byte, at valuelog.Location) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, at.File)
	dst = binary.LittleEndian.AppendUint32(dst, at.Offset)
	return binary.LittleEndian.AppendUint32(dst, at.Length)
}

// storedSize returns the size of the stored form of a value with n bytes of data.
func storedSize(n int) int {
	if n >= largeValue {
		return valueHeader + locationBytes
	}
	return valueHeader + n
}

// stored is the stored form of a value, with its header.
type stored []byte

func (b stored) check() error {
	if len(b) < valueHeader || b[0] != formatSmall && b[0] != formatLarge || b[0] == formatLarge && len(b) != valueHeader+locationBytes {
		return fmt.Errorf("%w: not a value", ErrCorrupt)
	}
	return nil
}

// intact reports whether check finds no error.
func (b stored) intact() bool { return b.check() == nil }

const locationBytes = 3 * 4

// location returns where the data of a large value are. It is empty for others.
func (b stored) location() valuelog.Location {
	if b[0] != formatLarge {
		return valuelog.Location{}
	}
	return valuelog.Location{
		File:   binary.LittleEndian.Uint32(b[valueHeader:]),
		Offset: binary.LittleEndian.Uint32(b[valueHeader+4:]),
		Length: binary.LittleEndian.Uint32(b[valueHeader+8:]),
	}
}

// withoutData returns what the header tells about the value.
func (b stored) withoutData() Value {
	return Value{
		Epoch:   binary.LittleEndian.Uint64(b[1:]),
		LSN:     binary.LittleEndian.Uint64(b[9:]),
		Expires: binary.LittleEndian.Uint64(b[17:]),
	}
}

// size returns about how many bytes the value takes, wherever they are.
func (b stored) size() int { return len(b) + int(b.location().Length) }

// crc returns the checksum of the whole value.
func (b stored) crc() uint32 { return binary.LittleEndian.Uint32(b[valueHeader-4:]) }

// hasher computes the contribution of an item to the digest of its partition.
type hasher struct{ buf []byte }

// hash returns the contribution of an item. It covers the data through the CRC in
// the header.
func (h *hasher) hash(b stored, key []byte) uint64 {
	h.buf = append(append(h.buf[:0], b[1:valueHeader]...), key...)
	return xxhash.Sum64(h.buf)
}

// read returns the verified value of key in generation g, whose stored form is b. The
// data of a small value point into b. The error wraps [valuelog.ErrRemoved] if the
// value was moved after the caller had read b.
func (s *Store) read(g generation, key []byte, b stored) (Value, error) {
	if err := b.check(); err != nil {
		return Value{}, fmt.Errorf("key %q of partition %d: %w", key, g.partition, err)
	}
	v := b.withoutData()
	v.Data = b[valueHeader:len(b):len(b)]
	if b[0] == formatLarge {
		data, err := s.values.Read(g.key(key), b.location())
		if err != nil {
			return Value{}, fmt.Errorf("%w: key %q of partition %d: %w", ErrCorrupt, key, g.partition, err)
		}
		v.Data = data
	}
	if valueCRC(g.partition, key, v) != b.crc() {
		return Value{}, g.mismatch(key)
	}
	return v, nil
}

// readItem returns the verified value of an item of generation g. The caller owns
// the data.
func (s *Store) readItem(item *badger.Item, g generation) (Value, error) {
	b, err := item.ValueCopy(nil)
	if err != nil {
		return Value{}, err
	}
	return s.read(g, item.Key()[itemPrefix:], b)
}

func (g generation) mismatch(key []byte) error {
	return fmt.Errorf("%w: the checksum of key %q of partition %d does not match", ErrCorrupt, key, g.partition)
}

// recovered turns a panic into ErrCorrupt. Badger does not validate the content of
// a block, so damage can make it panic. It also reads from mapped files, where an
// unreadable disk sector causes a fault. Use it in a defer statement with
// debug.SetPanicOnFault(true) as the argument; it restores the old setting.
func recovered(err *error, faults bool) {
	debug.SetPanicOnFault(faults)
	if p := recover(); p != nil {
		*err = fmt.Errorf("%w: badger: %v", ErrCorrupt, p)
	}
}
