// Package pagekey has the stored keys of the pages of collections, and of their markers.
//
// A marker says that a generation has pages. It outlives the head, so that the pages can be found and
// deleted after a write that has not read the head.
//
//	page   = PageSpace   | length of the head's key (2) | the head's stored key | generation (8) | number
//	marker = MarkerSpace | length of the head's key (2) | the head's stored key | generation (8) [ | number ]
//
// A marker with a number is abandoned, and stands only for that page and those below it.
// The number is a varint, and the others are big-endian.
package pagekey

import (
	"encoding/binary"

	"github.com/skshohagmiah/clusterkit/internal/collection"
)

// The key spaces.
const (
	PageSpace   = 5
	MarkerSpace = 6
	// RecoverySpace has one key, which says that the partition has no misplaced pages.
	RecoverySpace = 7
)

// A marker is empty while a head names its generation, or has one of these values.
const (
	// Abandoned says that no head will ever name it again.
	Abandoned = "abandoned"
	// Staged says that its head is still to come. The time on the cluster's clock follows, until which it may.
	Staged = "staged "
)

const (
	headerBytes     = 1 + 2
	generationBytes = 8
)

// Is reports whether a stored key is that of a page or a marker.
func Is(key []byte) bool { return key[0] == PageSpace || key[0] == MarkerSpace }

// Page returns the key of a page. head is the stored key of its collection.
func Page(head []byte, id collection.PageID) []byte {
	return binary.AppendUvarint(Prefix(head, id.Generation), id.Number)
}

// Prefix returns the beginning of the keys of all pages of a generation.
func Prefix(head []byte, generation uint64) []byte { return inSpace(PageSpace, head, generation) }

// Range returns the beginning of the keys of the pages whose heads have a stored key of this length,
// with this prefix.
func Range(length int, prefix []byte) []byte {
	key := binary.BigEndian.AppendUint16([]byte{PageSpace}, uint16(length))
	return append(key, prefix...)
}

// Marker returns the key of the marker of a generation.
func Marker(head []byte, generation uint64) []byte { return inSpace(MarkerSpace, head, generation) }

// SubtreeMarker returns the key of the marker of a page that has left its collection.
func SubtreeMarker(head []byte, id collection.PageID) []byte {
	return binary.AppendUvarint(Marker(head, id.Generation), id.Number)
}

func inSpace(space byte, head []byte, generation uint64) []byte {
	key := make([]byte, 0, headerBytes+len(head)+generationBytes+binary.MaxVarintLen32)
	key = append(key, space)
	key = binary.BigEndian.AppendUint16(key, uint16(len(head)))
	key = append(key, head...)
	return binary.BigEndian.AppendUint64(key, generation)
}

// HeadOfPage returns the stored key of the collection of a page, or nil for any other key.
func HeadOfPage(key []byte) []byte {
	if key[0] != PageSpace {
		return nil
	}
	head, _, _ := Split(key)
	return head
}

// Split is the inverse of [Page] and [Marker]. The number of a generation's marker is 0.
func Split(key []byte) (head []byte, id collection.PageID, ok bool) {
	if len(key) < headerBytes || !Is(key) {
		return nil, id, false
	}
	headEnd := headerBytes + int(binary.BigEndian.Uint16(key[1:]))
	if len(key) < headEnd+generationBytes {
		return nil, id, false
	}
	id.Generation = binary.BigEndian.Uint64(key[headEnd:])
	id.Number, _ = binary.Uvarint(key[headEnd+generationBytes:])
	return key[headerBytes:headEnd], id, true
}
