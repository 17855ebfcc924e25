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
type span struct {
	// An empty hi means no bound.
	lo, hi  []byte
	reverse bool
	// partition is the only partition to read, or -1.
	partition int
	database  int
}

// span returns what a sorted request has to read.
func (req Query) span() (span, error) {
	for _, bound := range []struct {
		name string
		key  []byte
	}{{api.QueryPrefix, req.Prefix}, {api.QueryStart, req.Start}, {api.QueryEnd, req.End}} {
		if len(bound.key) > api.MaxKeyBytes {
			return span{}, api.Errorf(api.CodeTooLarge, "%s: %d bytes, at most %d are allowed", bound.name, len(bound.key), api.MaxKeyBytes)
		}
	}
	if len(req.End) > 0 && bytes.Compare(req.Start, req.End) > 0 {
		return span{}, api.Errorf(api.CodeBadRequest, "start: it is above end: start is the lower bound, also in reverse, so exchange them")
	}
	if req.Database == api.AllDatabases {
		return span{}, api.Errorf(api.CodeBadRequest, "%s: a sorted scan reads one database: use its number", api.QueryDatabase)
	}
	s := span{database: req.Database, lo: req.Prefix, hi: above(req.Prefix), reverse: req.Reverse, partition: req.Partition}
	if bytes.Compare(req.Start, s.lo) > 0 {
		s.lo = req.Start
	}
	if endsBefore(req.End, s.hi) {
		s.hi = req.End
	}
	if req.Cursor == "" {
		return s, nil
	}
	c, err := decodeSpan(req.Cursor)
	if err != nil {
		return span{}, errBadCursor(err)
	}
	if bytes.Compare(c.lo, s.lo) < 0 || endsBefore(s.hi, c.hi) || s.reverse && !c.reverse || s.database != 0 && s.database != c.database || s.partition >= 0 && s.partition != c.partition {
		return span{}, api.Errorf(api.CodeBadRequest, "cursor: it belongs to a scan with another prefix, range, direction, database or partition")
	}
	return c, nil
}

// Resume returns a cursor that repeats a valid request of a sorted scan.
func (req Query) Resume() string {
	s, _ := req.span()
	return s.encode()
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
		if n == len(s.lo) || len(s.hi) > n+1 || s.hi[n] != s.lo[n]+1 {
			return s.lo[:n]
		}
		n++ // hi is the lowest key above this prefix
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
	spanFormat = 2
	spanHead   = 1 + 1 + 4 + 2
	maxSpan    = spanHead + 2*(api.MaxKeyBytes+1) + 4
)

func (s span) encode() string {
	b := []byte{spanFormat, byte(s.database << databaseShift)}
	if s.reverse {
		b[1] |= 1
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(s.partition+1))
	b = binary.LittleEndian.AppendUint16(b, uint16(len(s.lo)))
	b = append(append(b, s.lo...), s.hi...)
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
	body, sum := b[:len(b)-4], binary.LittleEndian.Uint32(b[len(b)-4:])
	if crc32.Checksum(body, castagnoli) != sum {
		return span{}, errCursor
	}
	if body[0] == cursorFormat {
		return span{}, errUnsorted
	}
	partition, lo, keys := binary.LittleEndian.Uint32(body[2:]), int(binary.LittleEndian.Uint16(body[6:])), body[spanHead:]
	if body[0] != spanFormat || body[1]%(1<<databaseShift) > 1 || partition >= 1<<31 || lo > len(keys) {
		return span{}, errCursor
	}
	return span{lo: keys[:lo], hi: keys[lo:], reverse: body[1]&1 == 1, database: int(body[1] >> databaseShift), partition: int(partition) - 1}, nil
}
