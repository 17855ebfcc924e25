package archive

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"sync"
)

// buffers holds many buffers of bytes by name, in bounded memory. The first bytes are in one
// temporary file, and the last ones in memory. All writing must end before the reading begins.
type buffers[Name comparable] struct {
	// memory is the size at which tail moves to the file.
	memory int

	mu       sync.Mutex
	file     *os.File
	fileSize int64
	tail     []byte
	parts    map[Name][]part
}

// part is a piece of a buffer, either in the file or in the tail.
type part struct{ from, to int64 }

func newBuffers[Name comparable](memory int) *buffers[Name] {
	return &buffers[Name]{memory: memory, parts: map[Name][]part{}}
}

// add appends data to a buffer. It is safe for concurrent use.
func (b *buffers[Name]) add(name Name, data []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	from := b.fileSize + int64(len(b.tail))
	parts := b.parts[name]
	if len(parts) == 0 || parts[len(parts)-1].to != from || len(b.tail) == 0 {
		parts = append(parts, part{from: from})
	}
	parts[len(parts)-1].to = from + int64(len(data))
	b.parts[name] = parts
	b.tail = append(b.tail, data...)
	if len(b.tail) < b.memory {
		return nil
	}
	if err := b.spill(); err != nil {
		return fmt.Errorf("cannot keep a temporary copy: %w: set TMPDIR to a directory with enough free space, and rerun the command", err)
	}
	return nil
}

// spill moves the tail to the file.
func (b *buffers[Name]) spill() error {
	if b.file == nil {
		file, err := os.CreateTemp("", "kvctl-backup-")
		if err != nil {
			return err
		}
		_ = os.Remove(file.Name()) // so that even a killed process leaves no data behind
		b.file = file
	}
	n, err := b.file.Write(b.tail)
	b.fileSize += int64(n)
	b.tail = b.tail[:0]
	return err
}

// reader returns a buffer from its beginning.
func (b *buffers[Name]) reader(name Name) io.Reader {
	var readers []io.Reader
	for _, p := range b.parts[name] {
		if p.from < b.fileSize {
			readers = append(readers, io.NewSectionReader(b.file, p.from, p.to-p.from))
		} else {
			readers = append(readers, bytes.NewReader(b.tail[p.from-b.fileSize:p.to-b.fileSize]))
		}
	}
	return io.MultiReader(readers...)
}

func (b *buffers[Name]) close() {
	if b.file != nil {
		_ = b.file.Close()
		_ = os.Remove(b.file.Name()) // for Windows, which cannot remove an open file
	}
}

// temporaryPlace is a [Place] that ends with the process. Each name can be created only once.
type temporaryPlace struct{ files *buffers[string] }

func (t temporaryPlace) String() string { return "the temporary copy" }

func (t temporaryPlace) create(_ context.Context, name string, write func(io.Writer) error) error {
	return write(temporaryFile{t.files, name})
}

func (t temporaryPlace) open(_ context.Context, name string) (io.ReadCloser, error) {
	return io.NopCloser(t.files.reader(name)), nil
}

// remove frees nothing, because all files share one file on the disk.
func (t temporaryPlace) remove(context.Context, string) error { return nil }

type temporaryFile struct {
	files *buffers[string]
	name  string
}

func (f temporaryFile) Write(data []byte) (int, error) {
	if err := f.files.add(f.name, data); err != nil {
		return 0, err
	}
	return len(data), nil
}
