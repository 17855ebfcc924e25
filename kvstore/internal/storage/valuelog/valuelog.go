// Package valuelog keeps values in files of their own, outside the tables of the
// storage. So a value is written once, and not again by every compaction.
//
// The storage remembers the [Location] of each value. It tells the log which values
// it uses, and moves the remaining ones out of files that are mostly unused.
package valuelog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

var (
	// ErrRemoved is returned for a location in a file that was removed, because none
	// of its values was used any more.
	ErrRemoved = errors.New("valuelog: the file was removed")
	// ErrCorrupt is returned if the record at a location is damaged.
	ErrCorrupt = errors.New("valuelog: corrupt")
)

// MinValue is the size of the smallest value that a Writer accepts.
const MinValue = 64

const (
	defaultFileBytes = 128 << 20
	defaultMaxFiles  = 4096
	// blockBytes is the unit in which a file grows. Writes that bypass the page cache
	// take ten times as long if they extend a file in the middle of a block.
	blockBytes = 4 << 10
	// longRecord is the size from which a record counts as long.
	longRecord = 4 << 10
	// writeBytes is the size of the buffer of a Writer.
	writeBytes = 512 << 10
)

// Location is the place of a record.
type Location struct{ File, Offset, Length uint32 }

// ValueBytes returns the size of the record's value, given the size of its key.
func (at Location) ValueBytes(keyBytes int) int { return int(at.Length) - recordHeader - keyBytes }

// RecordBytes returns the length of a record with a key and a value of these sizes.
func RecordBytes(keyBytes, valueBytes int) int { return recordHeader + keyBytes + valueBytes }

func (at Location) end() int64 { return int64(at.Offset) + int64(at.Length) }

// Options configure a [Log].
type Options struct {
	// Dir contains the files, and must hold nothing else. It is created if absent.
	Dir string
	// FS is the file system. Default [durablefs.OS].
	FS durablefs.FS
	// FileBytes is the maximum size of a file. Default 128 MiB.
	FileBytes int64
	// CacheBytes is how much of the files the page cache can hold. While they are not larger,
	// reads of short values also load their neighbors.
	CacheBytes int64
	// MaxFiles is the number of files from which small ones are avoided, because each is open.
	// Default 4096.
	MaxFiles int
}

// Log is a set of files with values. Its methods may be called concurrently.
type Log struct {
	opts Options
	// lastAtOpen is the number of the newest file that Open has found.
	lastAtOpen uint32

	mu    sync.Mutex
	files map[uint32]*file
	last  uint32
	// missing are the files that keys refer to and that do not exist. No new file gets such
	// a number, or deleting those keys would release its values.
	missing map[uint32]bool
	// size is the size of all files.
	size int64
	// counting is set until the caller has counted the values that were in use when
	// the log was opened.
	counting bool
}

type file struct {
	name string
	durablefs.File
	// size is the size of the file, and used that of the records in use.
	size, used int64
	// keySum adds up the hashes of the keys that use the file. If a corrupt pointer releases the record
	// of another key, it does not return to 0, and the file stays until the next process counts again.
	keySum uint32
	// written: no Writer adds to the file any more.
	written bool
	// kept is the value of used after the last attempt to move all values.
	kept int64
	// dropped is the size of the records that [Log.Drop] has reported.
	dropped int64
	// limit is the size from which a Writer adds no more records.
	limit int64
	// short has a bit for each MinValue bytes of the file, which is set if a short record
	// in use starts there. long is the same for long records, and each longRecord bytes.
	// No two records have the same bit.
	short, long []uint64
}

// A record has this format:
//
//	CRC32C (4) | length of the key (4) | length of the value (4) | key | value
//
// The CRC covers the lengths and the key, which is not empty. The value has a checksum
// elsewhere. A header never crosses the end of a block. Zeros fill the rest of a block
// after which the next record starts.
const (
	recordHeader = 4 + 4 + 4
	suffix       = ".values"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Open opens the log. No file is removed or reported as sparse before
// [Log.Counted].
func Open(opts Options) (*Log, error) {
	if opts.FileBytes == 0 {
		opts.FileBytes = defaultFileBytes
	}
	if opts.MaxFiles == 0 {
		opts.MaxFiles = defaultMaxFiles
	}
	if opts.FS == nil {
		opts.FS = durablefs.OS
	}
	if err := opts.FS.MkdirAll(opts.Dir); err != nil {
		return nil, fmt.Errorf("valuelog: create %s: %w", opts.Dir, err)
	}
	names, err := opts.FS.List(opts.Dir)
	if err != nil {
		return nil, fmt.Errorf("valuelog: list %s: %w", opts.Dir, err)
	}
	l := &Log{opts: opts, files: make(map[uint32]*file), missing: make(map[uint32]bool), counting: true}
	for _, name := range names {
		hex, ok := strings.CutSuffix(name, suffix)
		number, err := strconv.ParseUint(hex, 16, 32)
		if !ok || err != nil {
			return nil, errors.Join(fmt.Errorf("valuelog: %s is not a file of the log: move it out of the directory", filepath.Join(opts.Dir, name)), l.Close())
		}
		f, err := l.open(uint32(number), false)
		if err == nil {
			l.files[uint32(number)] = f
			l.last = max(l.last, uint32(number))
			var size int64
			size, err = f.Size()
			l.resize(f, size)
			f.written = true
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("valuelog: %w", err), l.Close())
		}
	}
	l.lastAtOpen = l.last
	return l, nil
}

// resize records the size of a file.
func (l *Log) resize(f *file, size int64) {
	l.size += size - f.size
	f.size = size
}

func (l *Log) open(number uint32, create bool) (*file, error) {
	name := filepath.Join(l.opts.Dir, fmt.Sprintf("%08x%s", number, suffix))
	opened, err := l.opts.FS.Open(name, create)
	if err != nil {
		return nil, err
	}
	return &file{name: name, File: opened}, nil
}

// Close closes all files.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var err error
	for _, f := range l.files {
		err = errors.Join(err, f.Close())
	}
	clear(l.files)
	return err
}

// Read returns the value at the location, which must belong to key. The caller owns
// the value.
func (l *Log) Read(key []byte, at Location) ([]byte, error) {
	l.mu.Lock()
	f, around := l.files[at.File], at.Length < longRecord && l.size <= l.opts.CacheBytes
	l.mu.Unlock()
	if f == nil {
		return nil, fmt.Errorf("%w: file %d", ErrRemoved, at.File)
	}
	record, read := make([]byte, at.Length), f.ReadAt
	if around {
		// All values fit into the page cache, and reading the neighbors fills it sooner.
		// After a cold start, that doubles the reads per second.
		read = f.ReadAround
	}
	_, err := read(record, int64(at.Offset))
	if err != nil { // one failed read does not prove that the record is damaged
		_, err = f.ReadAt(record, int64(at.Offset))
	}
	if err != nil {
		if l.removed(at.File) {
			return nil, fmt.Errorf("%w: file %d", ErrRemoved, at.File)
		}
		return nil, fmt.Errorf("%w: read %s at offset %d: %w", ErrCorrupt, f.name, at.Offset, err)
	}
	got, value, ok := parse(record)
	if !ok || string(got) != string(key) {
		return nil, fmt.Errorf("%w: %s at offset %d", ErrCorrupt, f.name, at.Offset)
	}
	return value, nil
}

func (l *Log) removed(number uint32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.files[number] == nil
}

func appendHeader(dst, key []byte, value int) []byte {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(key)))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(value))
	dst = append(dst, key...)
	binary.LittleEndian.PutUint32(dst[start:], crc32.Checksum(dst[start+4:], castagnoli))
	return dst
}

// parse returns the key and the value of the record that b consists of.
func parse(b []byte) (key, value []byte, ok bool) {
	if len(b) < recordHeader {
		return nil, nil, false
	}
	keyEnd := recordHeader + uint64(binary.LittleEndian.Uint32(b[4:]))
	end := keyEnd + uint64(binary.LittleEndian.Uint32(b[8:]))
	if end != uint64(len(b)) || crc32.Checksum(b[4:keyEnd], castagnoli) != binary.LittleEndian.Uint32(b) {
		return nil, nil, false
	}
	return b[recordHeader:keyEnd], b[keyEnd:len(b):len(b)], true
}

// untilBlock returns the number of bytes from the offset to the end of its block.
func untilBlock(offset int64) int64 { return blockBytes - offset%blockBytes }
