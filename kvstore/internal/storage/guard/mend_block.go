package guard

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/dgraph-io/badger/v4/fb"
	"github.com/dgraph-io/badger/v4/y"
)

// Badger's formats:
//
//	block  entries | offset of each entry (4) | count (4) | checksum | its length (4)
//	entry  bytes shared with the block's first key (2) | other bytes (2) | those bytes | value
//	value  flags (2) | expiry (varint) | data
//
// A key ends with its version. Offsets and the lengths in an entry have the byte order of the
// machine, and the other numbers are big-endian.
const (
	numberSize     = 4
	headerSize     = 4
	flagsSize      = 2
	emptyValueSize = flagsSize + 1
	versionSize    = 8
)

// blockKeys is what the index of a table says about the keys of one block.
type blockKeys struct {
	// limit is the first key of the next block, or nil.
	first, limit []byte
	filter       y.Filter
	// maxVersion is the highest version in the table. An entry above it would hide later writes.
	maxVersion uint64
}

func keysOf(index *fb.TableIndex, block int) blockKeys {
	var place fb.BlockOffset
	index.Offsets(&place, block)
	keys := blockKeys{first: place.KeyBytes(), filter: index.BloomFilterBytes(), maxVersion: index.MaxVersion()}
	if block+1 < index.OffsetsLength() {
		index.Offsets(&place, block+1)
		keys.limit = place.KeyBytes()
	}
	return keys
}

// mayFollowFirst reports whether the block can have had this key after its first one.
func (k blockKeys) mayFollowFirst(key []byte) bool {
	if len(key) <= versionSize || y.CompareKeys(key, k.first) <= 0 || y.ParseTs(key) > k.maxVersion {
		return false
	}
	if k.limit != nil && y.CompareKeys(key, k.limit) >= 0 {
		return false
	}
	return len(k.filter) == 0 || k.filter.MayContain(y.Hash(y.ParseKey(key)))
}

type entry struct {
	key     []byte
	encoded []byte
}

// flags returns the flags and the first byte of the expiry. Both can make Badger hide the entry.
func (e entry) flags() []byte {
	keyEnd := headerSize + int(binary.NativeEndian.Uint16(e.encoded[2:]))
	return e.encoded[keyEnd : keyEnd+emptyValueSize]
}

func sameKeyAndFlags(a, b entry) bool {
	return bytes.Equal(a.key, b.key) && bytes.Equal(a.flags(), b.flags())
}

// rebuild returns a well-formed block of the same length. Its checksum is not valid, and takes up
// the space of the lost entries. If the block is well-formed, the result equals it.
func rebuild(block []byte, keys blockKeys) []byte {
	entries := salvage(block, keys)
	var body, offsets []byte
	for _, e := range entries {
		offsets = binary.NativeEndian.AppendUint32(offsets, uint32(len(body)))
		body = append(body, e.encoded...)
	}
	body = append(body, offsets...)
	body = binary.BigEndian.AppendUint32(body, uint32(len(entries)))

	mended := bytes.Clone(block)
	copy(mended, body)
	checksumEnd := len(mended) - numberSize
	binary.BigEndian.PutUint32(mended[checksumEnd:], uint32(checksumEnd-len(body)))
	return mended
}

// salvage returns the entries that Badger can read, in their order. The first one always exists,
// because Badger takes an empty block for the end of its table.
func salvage(block []byte, keys blockKeys) []entry {
	body, _ := cutItems(block, 1)
	data, offsets := cutItems(body, numberSize)
	firstValue := headerSize + len(keys.first)
	entries := []entry{firstEntry(keys.first, make([]byte, emptyValueSize))}
	used := len(entries[0].encoded)
	for i := range len(offsets) / numberSize {
		start := offsetAt(offsets, i, len(data))
		end := offsetAt(offsets, i+1, len(data))
		switch {
		case end > len(data):
		case i == 0:
			if end >= used && isValue(data[firstValue:end]) {
				entries[0] = firstEntry(keys.first, data[firstValue:end])
				used = end
			}
		case start >= used && end > start:
			if key := keyOf(data[start:end], keys.first); keys.mayFollowFirst(key) {
				entries = append(entries, entry{key: key, encoded: data[start:end]})
				used = end
			}
		}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return y.CompareKeys(a.key, b.key) })
	return slices.CompactFunc(entries, func(a, b entry) bool { return bytes.Equal(a.key, b.key) })
}

// cutItems splits b into its beginning and the items before the count at its end. Both are nil
// if b is too short for them.
func cutItems(b []byte, itemSize int) (beginning, items []byte) {
	end := len(b) - numberSize
	if end < 0 {
		return nil, nil
	}
	start := int64(end) - int64(itemSize)*int64(binary.BigEndian.Uint32(b[end:]))
	if start < 0 {
		return nil, nil
	}
	return b[:start], b[start:end]
}

// offsetAt returns where an entry begins. After the last entry, that is the end.
func offsetAt(offsets []byte, i, end int) int {
	if i*numberSize >= len(offsets) {
		return end
	}
	return int(min(binary.NativeEndian.Uint32(offsets[i*numberSize:]), math.MaxInt32))
}

func firstEntry(key, value []byte) entry {
	header := binary.NativeEndian.AppendUint16(nil, 0)
	header = binary.NativeEndian.AppendUint16(header, uint16(len(key)))
	return entry{key: key, encoded: slices.Concat(header, key, value)}
}

// keyOf returns the key of an encoded entry, or nil if the entry is malformed.
func keyOf(encoded, firstKey []byte) []byte {
	if len(encoded) < headerSize {
		return nil
	}
	shared := int(binary.NativeEndian.Uint16(encoded))
	keyEnd := headerSize + int(binary.NativeEndian.Uint16(encoded[2:]))
	if shared > len(firstKey) || keyEnd > len(encoded) || shared+keyEnd > math.MaxUint16 {
		return nil
	}
	if !isValue(encoded[keyEnd:]) {
		return nil
	}
	return slices.Concat(firstKey[:shared], encoded[headerSize:keyEnd])
}

func isValue(b []byte) bool {
	if len(b) < emptyValueSize {
		return false
	}
	_, size := binary.Uvarint(b[flagsSize:])
	return size > 0
}
