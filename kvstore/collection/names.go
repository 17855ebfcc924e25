package collection

import (
	"encoding/binary"
	"iter"

	"github.com/cespare/xxhash/v2"
)

// Fields and members are in the order of their hashes. So the keys in inner nodes are short, and the
// cursor of a scan is a number that stays valid while the collection changes.

// hashBytes keeps a cursor below 2^53, which clients in JavaScript and Lua need.
const hashBytes = 6

// nameKey returns the key of a field or a member.
func nameKey(name []byte) []byte {
	key := make([]byte, 0, 8+len(name))
	key = binary.BigEndian.AppendUint64(key, xxhash.Sum64(name))
	return append(key[:hashBytes], name...)
}

// hashPrefix returns the beginning of a [nameKey], which is nearly always enough to find its leaf.
func hashPrefix(name []byte) []byte {
	return binary.BigEndian.AppendUint64(nil, xxhash.Sum64(name))[:hashBytes]
}

// nameOf is the inverse of nameKey.
func nameOf(key []byte) []byte { return key[min(hashBytes, len(key)):] }

func cursorOf(key []byte) uint64 {
	var number [8]byte
	copy(number[8-hashBytes:], key)
	return binary.BigEndian.Uint64(number[:])
}

// maxScanBytes ends a page of a scan early if its elements are large.
const maxScanBytes = 1 << 20

// scan returns about count elements of a tree of names from a cursor on, and the next cursor. The
// first and the last cursor are 0.
func scan[T any](t *tree, cursor uint64, count int, element func(entry) T) (page []T, next uint64) {
	if cursor >= 1<<(8*hashBytes) {
		return nil, 0
	}
	from, _, _ := t.find(binary.BigEndian.AppendUint64(nil, cursor)[8-hashBytes:])
	bytes := 0
	for _, e := range t.walk(from, t.len(), false) {
		previous := cursor
		cursor = cursorOf(e.key)
		full := len(page) >= max(count, 1) || bytes >= maxScanBytes
		if full && cursor != previous {
			return page, cursor
		}
		page = append(page, element(e))
		bytes += len(e.key) + len(e.value)
	}
	return page, 0
}

// elements yields what the entries of a walk stand for.
func elements[T any](walk iter.Seq2[int, entry], element func(entry) T) iter.Seq[T] {
	return func(yield func(T) bool) {
		for _, e := range walk {
			if !yield(element(e)) {
				return
			}
		}
	}
}
