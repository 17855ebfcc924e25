package bulk

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/cespare/xxhash/v2"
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
type Spool struct{ buckets [spoolBuckets]bucket }

// Add adds a record.
func (s *Spool) Add(r Record) error {
	if err := s.buckets[xxhash.Sum64String(r.Key)%spoolBuckets].add(r); err != nil {
		return fmt.Errorf("cannot keep a temporary copy of the input: %w: set TMPDIR to a directory with enough room", err)
	}
	return nil
}

// Latest returns the last record that was added for each key. It passes the others to replaced.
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
	count    int
}

// spoolHeader precedes the key and the value of a record.
type spoolHeader struct {
	KeySize, ValueSize uint32
	Line, ExpiresMilli int64
	TTL                time.Duration
	Database           uint8
}

func (b *bucket) add(r Record) (err error) {
	b.count++
	h := spoolHeader{uint32(len(r.Key)), uint32(len(r.Value)), int64(r.Line), r.Expires.UnixMilli(), r.TTL, uint8(r.Database)}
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

// latest yields the last record of each key, and reports whether the sequence continues.
func (b *bucket) latest(yield func(Record, error) bool, replaced func(Record)) bool {
	remaining := map[[sha256.Size]byte]int{} // by digest, because keys may be long
	for r, err := range b.all {
		if err != nil {
			yield(r, err)
			return false
		}
		remaining[r.digest()]++
	}
	for r, err := range b.all {
		digest := r.digest()
		if remaining[digest]--; err == nil && remaining[digest] > 0 {
			replaced(r)
		} else if !yield(r, err) || err != nil {
			return false
		}
	}
	return true
}

// all yields the records in the order in which they were added.
func (b *bucket) all(yield func(Record, error) bool) {
	var in io.Reader = bytes.NewReader(b.tail)
	if b.file != nil {
		in = bufio.NewReaderSize(io.MultiReader(io.NewSectionReader(b.file, 0, b.fileSize), in), bucketBuffer)
	}
	for range b.count {
		r, err := readSpooled(in)
		if err != nil {
			err = fmt.Errorf("cannot read the temporary copy of the input: %w", err)
		}
		if !yield(r, err) || err != nil {
			return
		}
	}
}

func readSpooled(in io.Reader) (Record, error) {
	var h spoolHeader
	if err := binary.Read(in, binary.LittleEndian, &h); err != nil {
		return Record{}, err
	}
	data := make([]byte, h.KeySize+h.ValueSize)
	_, err := io.ReadFull(in, data)
	return Record{Database: int(h.Database), Key: string(data[:h.KeySize]), Value: data[h.KeySize:], Expires: time.UnixMilli(h.ExpiresMilli).UTC(), TTL: h.TTL, Line: int(h.Line)}, err
}
