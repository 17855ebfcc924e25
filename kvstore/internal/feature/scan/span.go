package scan

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// span is what a sorted scan has not read yet: the keys from lo to below hi. It is all the state
// of the scan, so its encoding is the cursor.
//
// Invariant: a span only shrinks from page to page. A forward scan raises lo, and a reverse one lowers hi.
type span struct {
	// An empty hi means no bound.
	lo, hi  []byte
	reverse bool
	// partition is the only partition to read, or -1.
	partition int
	database  int
}

// continues reports whether the span can be the rest of a scan that has asked for another span. That
// one may leave the direction, the database and the partition at their defaults.
func (s span) continues(asked span) bool {
	inRange := bytes.Compare(s.lo, asked.lo) >= 0 && !endsBefore(asked.hi, s.hi)
	sameDirection := !asked.reverse || s.reverse
	sameDatabase := asked.database == 0 || asked.database == s.database
	samePartition := asked.partition < 0 || asked.partition == s.partition
	return inRange && sameDirection && sameDatabase && samePartition
}

// above returns the lowest key above all keys with the prefix, or nil if there is none.
func above(prefix []byte) []byte {
	for i, b := range slices.Backward(prefix) {
		if b != 0xff {
			return append(bytes.Clone(prefix[:i]), b+1)
		}
	}
	return nil
}

// endsBefore reports whether the upper bound a is below b.
func endsBefore(a, b []byte) bool { return len(a) > 0 && (len(b) == 0 || bytes.Compare(a, b) < 0) }

func (s span) empty() bool { return len(s.hi) > 0 && bytes.Compare(s.lo, s.hi) >= 0 }

// prefix returns the longest prefix that all keys of the span have.
func (s span) prefix() []byte {
	if s.empty() {
		return s.lo
	}
	n := 0
	for n < len(s.lo) && n < len(s.hi) && s.lo[n] == s.hi[n] {
		n++
	}
	if len(s.hi) > 0 {
		// The prefix is longer only if hi is the lowest key above lo[:n+1].
		adjacent := n < len(s.lo) && len(s.hi) == n+1 && s.hi[n] == s.lo[n]+1
		if !adjacent {
			return s.lo[:n]
		}
		n++
	}
	for n < len(s.lo) && s.lo[n] == 0xff {
		n++
	}
	return s.lo[:n]
}

// from returns the rest of the span that begins with a key.
func (s span) from(key []byte) span {
	if s.reverse {
		s.hi = append(bytes.Clone(key), 0)
	} else {
		s.lo = key
	}
	return s
}

// after returns the rest of the span that follows a key.
func (s span) after(key []byte) span {
	if s.reverse {
		s.hi = key
	} else {
		s.lo = append(bytes.Clone(key), 0)
	}
	return s
}

// compare orders two keys in the direction of the span.
func (s span) compare(a, b []byte) int {
	if s.reverse {
		return bytes.Compare(b, a)
	}
	return bytes.Compare(a, b)
}

// A span is encoded like a [cursor], with another format number:
//
//	format (1) | database and reverse (1) | partition + 1 (4) | length of lo (2) | lo | hi | CRC32C (4)
const (
	spanFormat  = 2
	spanReverse = 1
	spanUnused  = 2 | 4 | 8
	spanHead    = 1 + 1 + 4 + 2
	maxSpan     = spanHead + 2*(api.MaxKeyBytes+1) + 4
)

func (s span) encode() string {
	b := []byte{spanFormat, byte(s.database << databaseShift)}
	if s.reverse {
		b[1] |= spanReverse
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(s.partition+1))
	b = binary.LittleEndian.AppendUint16(b, uint16(len(s.lo)))
	b = append(b, s.lo...)
	b = append(b, s.hi...)
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	return base64.RawURLEncoding.EncodeToString(b)
}

// IsSorted reports whether a cursor begins like those of sorted scans.
func IsSorted(cursor string) bool {
	b, _ := base64.RawURLEncoding.DecodeString(cursor[:min(len(cursor), 4)])
	return len(b) > 0 && b[0] == spanFormat
}

// decodeSpan decodes a cursor from a client. Its partition may not exist.
func decodeSpan(text string) (span, error) {
	if len(text) > base64.RawURLEncoding.EncodedLen(maxSpan) {
		return span{}, errCursor
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) < spanHead+4 {
		return span{}, errCursor
	}
	body := b[:len(b)-4]
	sum := binary.LittleEndian.Uint32(b[len(b)-4:])
	if crc32.Checksum(body, castagnoli) != sum {
		return span{}, errCursor
	}
	if body[0] == cursorFormat {
		return span{}, errUnsorted
	}

	flags := body[1]
	partition := binary.LittleEndian.Uint32(body[2:])
	loLength := int(binary.LittleEndian.Uint16(body[6:]))
	keys := body[spanHead:]
	if body[0] != spanFormat || flags&spanUnused != 0 || partition >= 1<<31 || loLength > len(keys) {
		return span{}, errCursor
	}
	return span{
		lo:        keys[:loLength],
		hi:        keys[loLength:],
		reverse:   flags&spanReverse != 0,
		partition: int(partition) - 1,
		database:  int(flags >> databaseShift),
	}, nil
}
