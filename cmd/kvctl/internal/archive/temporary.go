package archive

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"sync"
)

// buffers holds many buffers of bytes by name, in bounded memory. The first bytes of each are in one
// temporary file, and its tail is in memory. All writing must end before the reading begins.
type buffers[Name comparable] struct {
	// memory is the value of tailBytes at which all tails move to the file.
	memory int

	mu        sync.Mutex
	file      *os.File
	fileSize  int64
	parts     map[Name][]part
	tails     map[Name][]byte
	tailBytes int
}

// part is a piece of a buffer in the file.
type part struct{ offset, size int64 }

func newBuffers[Name comparable](memory int) *buffers[Name] {
	return &buffers[Name]{memory: memory, parts: map[Name][]part{}, tails: map[Name][]byte{}}
}

// add appends data to a buffer. It is safe for concurrent use.
func (b *buffers[Name]) add(name Name, data []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tails[name] = append(b.tails[name], data...)
	b.tailBytes += len(data)
	if b.tailBytes < b.memory {
		return nil
	}
	if err := b.spill(); err != nil {
		return fmt.Errorf("cannot keep a temporary copy: %w: set TMPDIR to a directory with enough free space, and rerun the command", err)
	}
	return nil
}

// spill moves the tails to the file.
func (b *buffers[Name]) spill() error {
	if b.file == nil {
		file, err := os.CreateTemp("", "kvctl-backup-")
		if err != nil {
			return err
		}
		_ = os.Remove(file.Name()) // so that even a killed process leaves no data behind
		b.file = file
	}
	for name, tail := range b.tails {
		if _, err := b.file.WriteAt(tail, b.fileSize); err != nil {
			return err
		}
		b.parts[name] = append(b.parts[name], part{b.fileSize, int64(len(tail))})
		b.fileSize += int64(len(tail))
		b.tailBytes -= len(tail)
		b.tails[name] = tail[:0]
		if len(tail) <= cap(tail)/2 {
			delete(b.tails, name) // only a busy buffer keeps its memory
		}
	}
	return nil
}

// has reports whether a buffer exists.
func (b *buffers[Name]) has(name Name) bool { return len(b.parts[name]) > 0 || len(b.tails[name]) > 0 }

// reader returns a buffer from its beginning.
func (b *buffers[Name]) reader(name Name) io.Reader {
	var readers []io.Reader
	for _, p := range b.parts[name] {
		readers = append(readers, io.NewSectionReader(b.file, p.offset, p.size))
	}
	return io.MultiReader(append(readers, bytes.NewReader(b.tails[name]))...)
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
