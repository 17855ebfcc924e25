package wal

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// highWater names a group that was durable. It is stored outside the segments, so it can
// tell a log that has lost its end from one that never had more. The format is:
//
//	magic (4) | identity (8) | sequence (8) | replicated (1) | CRC32C (4)
type highWater struct {
	// identity and seq are those of the group. seq is 0 if the log has none yet.
	identity uint64
	seq      uint64
	// replicated is the last value of [Log.SetReplicated].
	replicated bool
}

const (
	highWaterMagic = 0x31484b43 // "CKH1"
	highWaterBytes = 4 + 8 + 8 + 1 + 4
)

var errHighWaterDamaged = errors.New("the high-water mark is damaged")

func (h highWater) appendTo(b []byte) []byte {
	var replicated byte
	if h.replicated {
		replicated = 1
	}
	start := len(b)
	b = binary.LittleEndian.AppendUint32(b, highWaterMagic)
	b = binary.LittleEndian.AppendUint64(b, h.identity)
	b = binary.LittleEndian.AppendUint64(b, h.seq)
	b = append(b, replicated)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

// readHighWater returns the content of a file. The error matches fs.ErrNotExist or
// errHighWaterDamaged in these cases.
func readHighWater(files durablefs.FS, name string) (highWater, error) {
	file, err := files.Open(name, false)
	if err != nil {
		return highWater{}, err
	}
	b := make([]byte, highWaterBytes)
	_, err = file.ReadAt(b, 0)
	if errors.Is(err, io.EOF) {
		err = errHighWaterDamaged
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return highWater{}, err
	}
	body := b[:highWaterBytes-crc32.Size]
	if binary.LittleEndian.Uint32(b) != highWaterMagic || crc32.Checksum(body, castagnoli) != binary.LittleEndian.Uint32(b[len(body):]) {
		return highWater{}, errHighWaterDamaged
	}
	return highWater{
		identity:   binary.LittleEndian.Uint64(b[4:]),
		seq:        binary.LittleEndian.Uint64(b[12:]),
		replicated: b[20] == 1,
	}, nil
}

// highWaterFile keeps the high-water mark of an open log. It is written after each group and
// before the acknowledgement, but only to the page cache. So it is exact after a crash of the
// process, and may be behind after a power loss. It is never ahead.
//
// The methods do nothing on nil, which stands for a log without [Options.HighWaterFile].
type highWaterFile struct {
	file       durablefs.File
	replicated atomic.Bool
	// syncDue asks the goroutine recycleSegments for a sync.
	syncDue atomic.Bool

	mu      sync.Mutex // orders the writes
	current highWater
	buf     []byte
}

// createHighWaterFile atomically replaces the file in opts, and opens it.
func createHighWaterFile(opts Options, h highWater) (*highWaterFile, error) {
	next := opts.HighWaterFile + ".next"
	if err := writeFile(opts.FS, next, h.appendTo(nil)); err != nil {
		return nil, err
	}
	if err := opts.FS.Rename(next, opts.HighWaterFile); err != nil {
		return nil, err
	}
	if err := opts.FS.SyncDir(filepath.Dir(next)); err != nil {
		return nil, err
	}
	file, err := opts.FS.Open(opts.HighWaterFile, false)
	if err != nil {
		return nil, err
	}
	f := &highWaterFile{file: file, current: h}
	f.replicated.Store(h.replicated)
	return f, nil
}

// writeFile makes content the durable content of a file. The caller syncs the directory.
func writeFile(files durablefs.FS, name string, content []byte) error {
	file, err := files.Open(name, true)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(content, 0)
	return errors.Join(err, file.Truncate(int64(len(content))), file.Sync(), file.Close())
}

// advance records a group that is durable.
func (f *highWaterFile) advance(identity uint64, g *group) error {
	if f == nil {
		return nil
	}
	if g.offset == 0 {
		f.syncDue.Store(true)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.current.identity = identity
	f.current.seq = g.seq
	return f.write()
}

// write overwrites the file. The caller holds f.mu.
func (f *highWaterFile) write() error {
	if f.current.seq == 0 {
		return nil // a torn write must not look like the loss of all groups
	}
	f.current.replicated = f.replicated.Load()
	f.buf = f.current.appendTo(f.buf[:0])
	_, err := f.file.WriteAt(f.buf, 0)
	return err
}

// syncIfDue makes the mark durable after a segment has begun, or replicated has changed.
func (f *highWaterFile) syncIfDue() error {
	if f == nil || !f.syncDue.Swap(false) {
		return nil
	}
	f.mu.Lock()
	err := f.write()
	f.mu.Unlock()
	return errors.Join(err, f.file.Sync())
}

func (f *highWaterFile) close() error {
	if f == nil {
		return nil
	}
	f.syncDue.Store(true)
	return errors.Join(f.syncIfDue(), f.file.Close())
}

// SetReplicated records whether other nodes have all acknowledged entries of this log. Only
// then does the next [Open] accept a log that has lost its end. It does not wait for the disk,
// but each later Append records the value.
func (l *Log) SetReplicated(replicated bool) {
	if l.highWater == nil || l.highWater.replicated.Swap(replicated) == replicated {
		return
	}
	l.highWater.syncDue.Store(true)
	l.wakeRecycler()
}
