package bulk

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"os"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

const (
	spoolBuckets = 128
	// bucketBuffer is how much of a bucket stays in memory. Small inputs never reach the disk.
	bucketBuffer = 16 << 10
)

// Spool holds records in temporary files, so that an input is read only once and can be checked to
// its end before the first write. The zero value is an empty spool.
//
// Records are spread over buckets by the hash of their key. Finding repeated keys therefore takes
// memory for the keys of only one bucket.
type Spool struct {
	buckets        [spoolBuckets]bucket
	hasCollections bool
}

// Add adds a record. A part joins the earlier ones of its key and type, unless it is the second one
// with the offset 0.
func (s *Spool) Add(r Record) error {
	s.hasCollections = s.hasCollections || r.Part != nil
	if err := s.buckets[xxhash.Sum64String(r.Key)%spoolBuckets].add(r); err != nil {
		return fmt.Errorf("cannot keep a temporary copy of the input: %w: set TMPDIR to a directory with enough free space", err)
	}
	return nil
}

// HasCollections reports whether a part was added. Only then can [Spool.Latest] find a fault in the input.
func (s *Spool) HasCollections() bool { return s.hasCollections }

// Latest returns the last string or collection that was added for each key. It passes the others to replaced.
func (s *Spool) Latest(replaced func(Record)) Records {
	return func(yield func(Record, error) bool) {
		for i := range s.buckets {
			if !s.buckets[i].latest(yield, replaced) {
				return
			}
		}
	}
}

// Close deletes the temporary files.
func (s *Spool) Close() {
	for _, b := range &s.buckets {
		if b.file != nil {
			_ = b.file.Close()
			_ = os.Remove(b.file.Name()) // for Windows, which cannot remove an open file
		}
	}
}

// bucket is a sequence of records: first those in the file, then those in tail.
type bucket struct {
	file     *os.File
	fileSize int64
	tail     []byte
}

// spoolHeader precedes the key and the value of a record.
type spoolHeader struct {
	KeySize, ValueSize uint32
	Line, ExpiresMilli int64
	TTL                time.Duration
	Database           uint8
	NeedsOneExpiry     bool
	// Type says whether the value is that of [appendPart].
	Type valuetype.Type
}

func (b *bucket) add(r Record) (err error) {
	kind := valuetype.String
	if r.Part != nil {
		kind = r.Part.Type
		r.Value = appendPart(nil, r.Part)
	}
	h := spoolHeader{uint32(len(r.Key)), uint32(len(r.Value)), int64(r.Line), r.Expires.UnixMilli(), r.TTL, uint8(r.Database), r.NeedsOneExpiry, kind}
	if b.tail, err = binary.Append(b.tail, binary.LittleEndian, &h); err != nil {
		return err
	}
	if b.tail = append(b.tail, r.Key...); len(b.tail)+len(r.Value) <= bucketBuffer {
		b.tail = append(b.tail, r.Value...)
		return nil
	}
	if b.file == nil {
		if b.file, err = os.CreateTemp("", "kvctl-import-"); err != nil {
			return err
		}
		_ = os.Remove(b.file.Name()) // so that even a killed process leaves no data behind
	}
	for _, part := range [][]byte{b.tail, r.Value} {
		if _, err := b.file.Write(part); err != nil {
			return err
		}
		b.fileSize += int64(len(part))
	}
	b.tail = b.tail[:0]
	return nil
}

// digest identifies the key of a record in its database.
func (r Record) digest() [sha256.Size]byte {
	return sha256.Sum256(append([]byte{byte(r.Database)}, r.Key...))
}

// latest yields the last string or collection of each key, and reports whether the sequence continues.
func (b *bucket) latest(yield func(Record, error) bool, replaced func(Record)) bool {
	all := b.between(0, b.fileSize+int64(len(b.tail)))
	// Both maps are by digest, because keys may be long. begins has the position of the record that counts.
	begins := map[[sha256.Size]byte]int64{}
	collections := map[[sha256.Size]byte]*gathered{}
	for s, err := range all {
		if err != nil {
			yield(Record{}, err)
			return false
		}
		digest := s.digest()
		if g := collections[digest]; g == nil || !g.takes(s.Record) {
			begins[digest] = s.from
			delete(collections, digest)
			if s.Part != nil {
				collections[digest] = newGathered(s.Record)
			}
		}
		if s.Part != nil {
			collections[digest].add(s)
		}
	}
	for s, err := range all {
		digest := s.digest()
		g := collections[digest]
		switch {
		case err != nil:
			yield(Record{}, err)
			return false
		case s.from > begins[digest], g != nil && g.withdrawn:
		case s.from < begins[digest]:
			if s.BeginsKey() || s.Part.Offset == Unknown {
				replaced(s.Record)
			}
		case g == nil && !yield(s.Record, nil), g != nil && !forward(g.records(b), yield):
			return false
		}
	}
	return true
}

// spooled is a record with its positions in a bucket.
type spooled struct {
	Record
	from, to int64
}

// between returns the records between two positions, in the order in which they were added.
func (b *bucket) between(from, to int64) iter.Seq2[spooled, error] {
	return func(yield func(spooled, error) bool) {
		var in io.Reader = bytes.NewReader(b.tail[max(from-b.fileSize, 0):])
		if from < b.fileSize {
			in = io.MultiReader(io.NewSectionReader(b.file, from, b.fileSize-from), in)
			in = bufio.NewReaderSize(in, int(min(to-from, bucketBuffer)))
		}
		for at := from; at < to; {
			r, size, err := readSpooled(in)
			if err != nil {
				err = fmt.Errorf("cannot read the temporary copy of the input: %w", err)
			}
			if !yield(spooled{Record: r, from: at, to: at + size}, err) || err != nil {
				return
			}
			at += size
		}
	}
}

func readSpooled(in io.Reader) (r Record, size int64, err error) {
	var h spoolHeader
	if err := binary.Read(in, binary.LittleEndian, &h); err != nil {
		return Record{}, 0, err
	}
	data := make([]byte, h.KeySize+h.ValueSize)
	_, err = io.ReadFull(in, data)
	r = Record{Database: int(h.Database), Key: string(data[:h.KeySize]), Value: data[h.KeySize:], Expires: time.UnixMilli(h.ExpiresMilli).UTC(), TTL: h.TTL, Line: int(h.Line)}
	if err == nil && h.Type.IsCollection() {
		r.NeedsOneExpiry = h.NeedsOneExpiry
		r.Part = decodePart(h.Type, r.Value)
		r.Value = nil
	}
	return r, int64(binary.Size(&h) + len(data)), err
}

// appendPart appends a part. Numbers are varints, and bytes begin with their length.
//
//	part    = offset | length | state | element ...
//	element = number of words | word ...
func appendPart(dst []byte, p *Part) []byte {
	appendNumber := func(n int) { dst = binary.AppendVarint(dst, int64(n)) }
	appendBytes := func(b []byte) {
		appendNumber(len(b))
		dst = append(dst, b...)
	}
	appendNumber(p.Offset)
	appendNumber(p.Length)
	appendBytes([]byte(p.State))
	for _, e := range p.Elements {
		appendNumber(len(e))
		for _, word := range e {
			appendBytes(word)
		}
	}
	return dst
}

// decodePart is the inverse of [appendPart]. The part shares memory with the data.
func decodePart(kind valuetype.Type, data []byte) *Part {
	readNumber := func() int {
		n, size := binary.Varint(data)
		data = data[size:]
		return int(n)
	}
	readBytes := func() []byte {
		size := readNumber()
		b := data[:size:size]
		data = data[size:]
		return b
	}
	p := &Part{Type: kind, Offset: readNumber(), Length: readNumber(), State: string(readBytes())}
	for len(data) > 0 {
		e := make(collection.Element, readNumber())
		for i := range e {
			e[i] = readBytes()
		}
		p.Elements = append(p.Elements, e)
	}
	return p
}
