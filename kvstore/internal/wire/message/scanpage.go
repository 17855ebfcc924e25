package message

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file encodes the pages of scans in binary, which costs much less than JSON. A
// client or a forwarding node requests that with the header Accept.
//
//	page  = magic partition cursor snapshot count item... checksum
//	item  = flags key version ttl database type [value] [generation number data]
//
// Numbers are unsigned varints, and byte strings follow their length. The checksum is the CRC-32C of all
// bytes before it, in little-endian order. Any change of this layout needs a new [ScanPageType].

// ScanPageType names the encoding in the headers Accept and Content-Type.
const ScanPageType = "application/vnd.clusterkit.scan-page.v1"

// magic begins a page. No JSON text begins with it.
const magic = "\x00SP1"

// The flags of an item.
const (
	hasValue = 1 << iota
	hasPiece
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// EncodeScanPage returns a page in binary.
func EncodeScanPage(page api.ScanAnswer) []byte {
	b := slices.Grow([]byte(magic), estimateSize(page))
	b = binary.AppendUvarint(b, uint64(page.Partition))
	b = appendBytes(b, page.Cursor)
	b = appendBytes(b, page.Snapshot)
	b = binary.AppendUvarint(b, uint64(len(page.Items)))
	for i := range page.Items {
		b = appendItem(b, &page.Items[i])
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// estimateSize returns a capacity that is enough for the encoding of a usual page.
func estimateSize(page api.ScanAnswer) int {
	const overhead = 24 // the numbers and lengths of a page, an item or a piece
	size := overhead + len(page.Cursor) + len(page.Snapshot)
	for i := range page.Items {
		item := &page.Items[i]
		size += overhead + len(item.Key) + len(item.Version) + len(item.Value)
		if item.Piece != nil {
			size += overhead + len(item.Piece.Data)
		}
	}
	return size
}

func appendItem(b []byte, item *api.ScanItem) []byte {
	var flags byte
	if item.Value != nil {
		flags |= hasValue
	}
	if item.Piece != nil {
		flags |= hasPiece
	}
	b = append(b, flags)
	b = appendBytes(b, item.Key)
	b = appendBytes(b, item.Version)
	b = binary.AppendUvarint(b, uint64(item.TTL))
	b = binary.AppendUvarint(b, uint64(item.Database))
	b = appendBytes(b, item.Type)
	if flags&hasValue != 0 {
		b = appendBytes(b, item.Value)
	}
	if flags&hasPiece != 0 {
		b = binary.AppendUvarint(b, item.Piece.Generation)
		b = binary.AppendUvarint(b, item.Piece.Number)
		b = appendBytes(b, item.Piece.Data)
	}
	return b
}

func appendBytes[T string | []byte](b []byte, data T) []byte {
	b = binary.AppendUvarint(b, uint64(len(data)))
	return append(b, data...)
}
