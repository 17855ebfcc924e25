package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// This file encodes the items of a snapshot for the way to another replica.

// A chunk is the format in which items of a snapshot are sent between replicas:
//
//	version (1) | number of items (4) | item ... | CRC32C (4)
//	item = key length (2) | value length (4) | epoch (8) | LSN (8) | expiry (8) | key | value
//
// Since protocol 3, the highest four bits of the value length have the type. Since protocol 6, the
// next bit marks a [layout.Placeholder], which has the checksum of the value (4) instead of the value.
// Numbers are little-endian. The CRC covers all bytes before it. Package protocol says how
// to change the format.
const (
	chunkVersion = 2
	chunkHeader  = 1 + 4
	chunkTrailer = 4
	itemHeader   = 2 + 4 + 8 + 8 + 8
	lengthBits   = 28

	placeholderFlag = 1 << (lengthBits - 1)
	maxLength       = placeholderFlag - 1
)

// errInvalidChunk is returned by [decodeChunk] if the bytes are not a valid chunk.
var errInvalidChunk = errors.New("storage: not an intact chunk")

// chunkWriter appends a chunk to buf, item by item.
type chunkWriter struct {
	buf   []byte
	start int // the offset of the chunk in buf
	count uint32
}

// beginChunk starts a chunk at the end of dst.
func beginChunk(dst []byte) chunkWriter {
	return chunkWriter{start: len(dst), buf: append(dst, chunkVersion, 0, 0, 0, 0)}
}

// Add appends an item.
func (w *chunkWriter) Add(key []byte, v layout.Value) { w.add(key, v, uint32(len(v.Data))) }

// AddPlaceholder appends an item that has a placeholder.
func (w *chunkWriter) AddPlaceholder(item layout.Item) {
	item.Data = binary.LittleEndian.AppendUint32(nil, item.Placeholder.CRC)
	w.add(item.Key, item.Value, placeholderFlag|uint32(min(item.Placeholder.Size, maxLength)))
}

func (w *chunkWriter) add(key []byte, v layout.Value, length uint32) {
	b := binary.LittleEndian.AppendUint16(w.buf, uint16(len(key)))
	b = binary.LittleEndian.AppendUint32(b, length|uint32(v.Type)<<lengthBits)
	b = binary.LittleEndian.AppendUint64(b, v.Epoch)
	b = binary.LittleEndian.AppendUint64(b, v.LSN)
	b = binary.LittleEndian.AppendUint64(b, v.Expires)
	b = append(b, key...)
	w.buf = append(b, v.Data...)
	w.count++
}

// Count returns the number of items so far.
func (w *chunkWriter) Count() uint32 { return w.count }

// Size returns the bytes of the chunk so far.
func (w *chunkWriter) Size() int { return len(w.buf) - w.start }

// End completes the chunk and returns buf.
func (w *chunkWriter) End() []byte {
	binary.LittleEndian.PutUint32(w.buf[w.start+1:], w.count)
	return binary.LittleEndian.AppendUint32(w.buf, crc32.Checksum(w.buf[w.start:], castagnoli))
}

// decodeChunk returns the items of a chunk. Their keys and values point into b. It
// verifies the size and the checksum before it allocates anything. Errors wrap
// [errInvalidChunk].
func decodeChunk(b []byte) ([]layout.Item, error) {
	if len(b) < chunkHeader+chunkTrailer {
		return nil, fmt.Errorf("%w: %d bytes", errInvalidChunk, len(b))
	}
	if b[0] != chunkVersion {
		return nil, fmt.Errorf("%w: version %d, this program knows version %d", errInvalidChunk, b[0], chunkVersion)
	}
	body := b[:len(b)-chunkTrailer]
	if crc32.Checksum(body, castagnoli) != binary.LittleEndian.Uint32(b[len(body):]) {
		return nil, fmt.Errorf("%w: the checksum does not match", errInvalidChunk)
	}
	count, body := binary.LittleEndian.Uint32(body[1:]), body[chunkHeader:]
	if uint64(count)*itemHeader > uint64(len(body)) {
		return nil, fmt.Errorf("%w: %d items in %d bytes", errInvalidChunk, count, len(body))
	}
	items := make([]layout.Item, count)
	for i := range items {
		var ok bool
		if items[i], body, ok = cutItem(body); !ok {
			return nil, fmt.Errorf("%w: item %d ends early", errInvalidChunk, i)
		}
	}
	if len(body) > 0 {
		return nil, fmt.Errorf("%w: %d bytes behind the last item", errInvalidChunk, len(body))
	}
	return items, nil
}

func cutItem(b []byte) (item layout.Item, rest []byte, ok bool) {
	if len(b) < itemHeader {
		return layout.Item{}, nil, false
	}
	keyEnd := itemHeader + uint64(binary.LittleEndian.Uint16(b))
	length := binary.LittleEndian.Uint32(b[2:])
	kind := valuetype.Type(length >> lengthBits)
	end := keyEnd + uint64(length&maxLength)
	isPlaceholder := length&placeholderFlag != 0
	if isPlaceholder {
		end = keyEnd + crc32.Size
	}
	if end > uint64(len(b)) || !kind.Valid() {
		return layout.Item{}, nil, false
	}
	item = layout.Item{
		Key: b[itemHeader:keyEnd:keyEnd],
		Value: layout.Value{
			Data:    b[keyEnd:end:end],
			Epoch:   binary.LittleEndian.Uint64(b[6:]),
			LSN:     binary.LittleEndian.Uint64(b[14:]),
			Expires: binary.LittleEndian.Uint64(b[22:]),
			Type:    kind,
		},
	}
	if isPlaceholder {
		item.Placeholder = &layout.Placeholder{Size: int(length & maxLength), CRC: binary.LittleEndian.Uint32(item.Data)}
		item.Data = nil
	}
	return item, b[end:], true
}
