// Package pagekey builds the stored keys for the parts of large collections, which clients do not
// see.
//
// The value of a collection's own key is its head, see [collection.Head]. The other nodes of its
// tree are pages, see [collection.Page]. They are named by that key, a random generation that the
// head records, and a number. Each generation that has pages also has a [Marker], by which the
// store finds the pages after the head is gone.
//
//	page   = PageSpace   | length of the head's key (2) | the head's stored key | generation (8) | number
//	marker = MarkerSpace | length of the head's key (2) | the head's stored key | generation (8) [ | number ]
//
// A marker with a number is a [SubtreeMarker]. The number is a varint, and the others are
// big-endian.
package pagekey

import (
	"encoding/binary"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// The key spaces: the first byte of a stored key says what kind of key it is.
const (
	PageSpace   = 5
	MarkerSpace = 6
	// RecoverySpace has one key. It says that the partition has no pages that a script of release
	// 0.3.0 has written under a wrong key, so that a new primary need not look for any.
	RecoverySpace = 7
)

// The value of a [Marker] is empty while a collection uses its pages. It can also be one of these.
const (
	// Abandoned says that no collection will ever use the pages again, so the primary may delete
	// them.
	Abandoned = "abandoned"
	// Staged says that an import is still writing the pages, and will write their head last. A
	// deadline on the cluster's clock follows. After it, the pages count as unused.
	Staged = "staged "
)

const (
	headerBytes     = 1 + 2
	generationBytes = 8
)

// Is reports whether a stored key is that of a page or a marker.
func Is(key []byte) bool { return key[0] == PageSpace || key[0] == MarkerSpace }

// Page returns the key of a page. head is the stored key of its collection.
func Page(head []byte, id collection.PageID) []byte { return AppendPage(nil, head, id) }

// AppendPage appends the key that [Page] returns.
func AppendPage(dst, head []byte, id collection.PageID) []byte {
	return binary.AppendUvarint(appendPrefix(dst, PageSpace, head, id.Generation), id.Number)
}

// Prefix returns the beginning of the keys of all pages of a generation.
func Prefix(head []byte, generation uint64) []byte {
	return appendPrefix(nil, PageSpace, head, generation)
}

// Range returns the beginning of the keys of the pages whose heads have a stored key of this length,
// with this prefix.
func Range(length int, prefix []byte) []byte {
	key := binary.BigEndian.AppendUint16([]byte{PageSpace}, uint16(length))
	return append(key, prefix...)
}

// Marker returns the key of the marker for the pages of a generation. head is the stored key of
// their collection.
//
// A marker is a small key that says that these pages exist. It is written with the first of them,
// and deleted with or after the last. So it outlives the collection, and the primary can find
// unused pages by reading only the markers.
//
// For example, DEL of a list with a million elements deletes only the list's own key, and sets the
// marker to [Abandoned]. The primary then deletes the pages in the background, and the marker last.
// A SET over the list does not read it, and leaves the marker as it is. The primary notices later
// that the key no longer refers to the marker's generation, and abandons the marker itself.
func Marker(head []byte, generation uint64) []byte {
	return appendPrefix(nil, MarkerSpace, head, generation)
}

// SubtreeMarker returns the key of a marker that stands only for one page and the pages below it. A
// command such as LTRIM writes one, with the value [Abandoned], for each subtree that it cuts off a
// collection.
func SubtreeMarker(head []byte, id collection.PageID) []byte {
	return binary.AppendUvarint(Marker(head, id.Generation), id.Number)
}

func appendPrefix(dst []byte, space byte, head []byte, generation uint64) []byte {
	key := slices.Grow(dst, headerBytes+len(head)+generationBytes+binary.MaxVarintLen32)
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
