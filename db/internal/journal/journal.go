// Package journal keeps a small state in an append-only file. Each record follows its length
// and its CRC-32. The owner compacts the file by rewriting it with a snapshot.
package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// growthBytes is how much a file grows between two compactions, at least.
const growthBytes = 2 << 20

// File is a journal. [File.Rewrite] opens it.
// Only [File.Sync] may be called concurrently with other methods.
type File struct {
	Path string
	// bytesLeft counts down to the next compaction.
	bytesLeft int
	// encoder keeps its buffer between appends.
	encoder Codec

	// syncing is held during an fsync, and while file is replaced.
	syncing  sync.Mutex
	file     *os.File
	unsynced atomic.Bool
	// broken is set while the file may lack a record.
	broken atomic.Bool
}

// headBytes is the size of a record's length and checksum.
const headBytes = 8

// frame encodes a record with its head.
func (c *Codec) frame(record Record) {
	start := len(c.data)
	c.data = append(c.data, make([]byte, headBytes)...)
	record.Fields(c)
	body := c.data[start+headBytes:]
	binary.LittleEndian.PutUint32(c.data[start:], uint32(len(body)))
	binary.LittleEndian.PutUint32(c.data[start+4:], crc32.ChecksumIEEE(body))
}

// cutFrame returns the body of the first record, if it is intact.
func cutFrame(data []byte) (body, rest []byte, ok bool) {
	if len(data) < headBytes {
		return nil, nil, false
	}
	end := headBytes + uint64(binary.LittleEndian.Uint32(data))
	if end > uint64(len(data)) {
		return nil, nil, false
	}
	body = data[headBytes:end]
	return body, data[end:], crc32.ChecksumIEEE(body) == binary.LittleEndian.Uint32(data[4:])
}

// Read returns the records up to the first invalid one, and whether there is one. A missing file is empty.
func Read[R any](path string, fields func(*R, *Codec)) (records []R, torn bool, err error) {
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, false, err
	}
	for len(data) > 0 {
		body, rest, ok := cutFrame(data)
		if !ok {
			return records, true, nil
		}
		var record R
		decoder := Codec{data: body, decodes: true}
		fields(&record, &decoder)
		if decoder.invalid {
			return records, true, nil
		}
		records = append(records, record)
		data = rest
	}
	return records, false, nil
}

// IsBroken reports whether a write has failed since the last successful [File.Rewrite].
func (f *File) IsBroken() bool { return f.broken.Load() }

// NeedsRewrite reports whether the file is not open yet, is broken, or is due for compaction.
func (f *File) NeedsRewrite() bool { return f.bytesLeft <= 0 || f.IsBroken() }

// Rewrite atomically and durably replaces the file.
func (f *File) Rewrite(records []Record) error {
	f.syncing.Lock()
	defer f.syncing.Unlock()
	f.broken.Store(true)
	var encoder Codec
	for _, record := range records {
		encoder.frame(record)
	}
	if err := durablefs.WriteFile(f.Path, encoder.data); err != nil {
		return err
	}
	file, err := os.OpenFile(f.Path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_ = f.file.Close() // it is nil or deleted
	f.file = file
	f.bytesLeft = max(growthBytes, len(encoder.data))
	f.broken.Store(false)
	return nil
}

// Append adds a record. Until [File.Sync], it survives the death of the process, but not a power failure.
func (f *File) Append(record Record) error {
	f.encoder.data = f.encoder.data[:0]
	f.encoder.frame(record)
	written, err := f.file.Write(f.encoder.data)
	f.bytesLeft -= written
	f.unsynced.Store(true)
	if err != nil {
		f.broken.Store(true)
	}
	return err
}

// Sync makes all records durable.
func (f *File) Sync() error {
	f.syncing.Lock()
	defer f.syncing.Unlock()
	if f.IsBroken() {
		return fmt.Errorf("an earlier write to %s has failed", f.Path)
	}
	if !f.unsynced.Swap(false) {
		return nil
	}
	err := f.file.Sync()
	if err != nil {
		f.broken.Store(true)
	}
	return err
}

// IsSynced reports whether no record was appended since the last [File.Sync] began.
func (f *File) IsSynced() bool { return !f.unsynced.Load() }

// Close closes the file without an fsync.
func (f *File) Close() error { return f.file.Close() }
