package valuelog

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// Writer adds values to the log, in files that no other Writer uses. Only one
// goroutine may use it at a time.
type Writer struct {
	log    *Log
	file   *file
	number uint32
	// fileBytes is the size of new files, or 0 if the log chooses it.
	fileBytes int64
	// header is the buffer for the header and the key of a record.
	header []byte
	// buf has the bytes of the file from offset on that are not written yet. Those
	// before durable are on disk.
	buf             []byte
	offset, durable int64
	// short is set if a record in buf is shorter than longRecord.
	short bool
}

// NewWriter returns a Writer, which creates a file when the first value is added.
func (l *Log) NewWriter() *Writer { return &Writer{log: l} }

// SetFileBytes sets the size of the Writer's next files, up to [Options.FileBytes].
func (w *Writer) SetFileBytes(size int64) { w.fileBytes = min(size, w.log.opts.FileBytes) }

// AddsTo reports whether the Writer may still add values to a file.
func (w *Writer) AddsTo(number uint32) bool { return w.file != nil && w.number == number }

// writeBuffers has the buffers of Writers. There may be a Writer for each partition, so one holds a
// buffer only while it has unwritten values.
var writeBuffers = sync.Pool{New: func() any { return new(durablefs.Buffer(writeBytes)) }}

func (w *Writer) acquireBuffer() {
	if w.buf == nil {
		buf, _ := writeBuffers.Get().(*[]byte)
		w.buf = *buf
	}
}

func (w *Writer) releaseBuffer() {
	if w.buf != nil {
		writeBuffers.Put(new(w.buf[:0]))
		w.buf = nil
	}
}

// Add adds a value of at least [MinValue] bytes, which counts as in use. It may be read
// after Flush.
func (w *Writer) Add(key, value []byte) (Location, error) {
	length := recordHeader + int64(len(key)) + int64(len(value))
	if w.file != nil && w.position()+length > w.file.limit {
		if err := w.Close(); err != nil {
			return Location{}, err
		}
	}
	if w.file == nil {
		if err := w.create(); err != nil {
			return Location{}, err
		}
	}
	w.acquireBuffer()
	if rest := untilBlock(w.position()); rest < recordHeader {
		if err := w.write(make([]byte, rest)); err != nil {
			return Location{}, err
		}
	}
	at := Location{w.number, uint32(w.position()), uint32(length)}
	w.short = w.short || length < longRecord
	w.header = appendHeader(w.header[:0], key, len(value))
	if err := w.write(w.header); err != nil {
		return Location{}, err
	}
	if err := w.write(value); err != nil {
		return Location{}, err
	}
	w.log.Use(at.RefFrom(key))
	return at, nil
}

func (w *Writer) position() int64 { return w.offset + int64(len(w.buf)) }

// create begins a new file. It does not hold the lock of the log while it waits for the disk, because
// reads need that lock.
func (w *Writer) create() error {
	l := w.log
	number := l.nextNumber()
	f, err := l.open(number, true)
	if err != nil {
		return fmt.Errorf("valuelog: %w", err)
	}
	err = l.opts.FS.SyncDir(l.opts.Dir)

	l.mu.Lock()
	f.limit = cmp.Or(w.fileBytes, l.fileBytes())
	taken := l.missing[number]
	f.written = err != nil || taken // so that it is removed
	l.files[number] = f
	l.mu.Unlock()
	if err != nil {
		return fmt.Errorf("valuelog: %w", err)
	}
	if taken {
		return w.create() // the count has meanwhile found keys that refer to a lost file with this number
	}
	w.file = f
	w.number = number
	w.offset = 0
	w.durable = 0
	return nil
}

// nextNumber returns the number for a new file.
func (l *Log) nextNumber() uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last++
	for l.missing[l.last] {
		l.last++
	}
	return l.last
}

// write appends b to the buffer, and writes the buffer to the file whenever it is
// full.
func (w *Writer) write(b []byte) error {
	for len(b) > 0 {
		n := min(len(b), writeBytes-len(w.buf))
		w.buf, b = append(w.buf, b[:n]...), b[n:]
		if len(w.buf) == writeBytes {
			if err := w.writeBuffer(); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeBuffer writes buf to the file. Only long records bypass the page cache. For short
// ones, it is cheaper to keep them there than to read each from the disk.
func (w *Writer) writeBuffer() error {
	var err error
	if w.short {
		_, err = w.file.WriteAt(w.buf, w.offset)
	} else {
		err = w.file.WriteDirect(w.buf, w.offset)
	}
	w.short = false
	w.offset += int64(len(w.buf))
	w.buf = w.buf[:0]
	return w.ended(err)
}

// ended ends the file if writing has failed, because the Writer cannot know what it
// contains.
func (w *Writer) ended(err error) error {
	if err != nil {
		err = fmt.Errorf("valuelog: write %s: %w", w.file.name, err)
		w.end()
	}
	return err
}

// WriteOut is the first half of Flush: it writes the added values, and does not wait for the disk.
func (w *Writer) WriteOut() error {
	defer w.releaseBuffer()
	if len(w.buf) == 0 {
		return nil
	}
	if rest := untilBlock(int64(len(w.buf))); rest < blockBytes {
		w.buf = append(w.buf, make([]byte, rest)...)
	}
	return w.writeBuffer()
}

// Flush makes all added values durable. If Add or Flush fails, the values that were
// added since the last successful Flush are lost. The Writer can still be used.
func (w *Writer) Flush() error {
	if w.file == nil || w.position() == w.durable {
		return nil
	}
	if err := w.WriteOut(); err != nil {
		return err
	}
	if err := w.ended(w.file.Sync()); err != nil {
		return err
	}
	w.durable = w.offset
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	w.log.resize(w.file, w.durable)
	return nil
}

// Close flushes the Writer and ends its file. A later Add creates another one.
func (w *Writer) Close() error {
	if w.file == nil {
		return nil
	}
	if err := w.Flush(); err != nil {
		return err
	}
	w.end()
	return nil
}

// end ends the file.
func (w *Writer) end() {
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	w.file.written = true
	w.file = nil
	w.releaseBuffer()
}
