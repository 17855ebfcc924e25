package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"sync"
)

// streams holds many streams of bytes, in bounded memory. The first bytes are in one temporary
// file, and the last ones in memory. All writing must end before the reading begins.
type streams[Name comparable] struct {
	// memory is the size at which tail moves to the file.
	memory int

	mu       sync.Mutex
	file     *os.File
	fileSize int64
	tail     []byte
	parts    map[Name][]part
}

// part is a piece of a stream, either in the file or in the tail.
type part struct{ from, to int64 }

func newStreams[Name comparable](memory int) *streams[Name] {
	return &streams[Name]{memory: memory, parts: map[Name][]part{}}
}

// add appends data to a stream. It is safe for concurrent use.
func (s *streams[Name]) add(name Name, data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	from := s.fileSize + int64(len(s.tail))
	parts := s.parts[name]
	if len(parts) == 0 || parts[len(parts)-1].to != from || len(s.tail) == 0 {
		parts = append(parts, part{from: from})
	}
	parts[len(parts)-1].to = from + int64(len(data))
	s.parts[name] = parts
	s.tail = append(s.tail, data...)
	if len(s.tail) < s.memory {
		return nil
	}
	if err := s.spill(); err != nil {
		return fmt.Errorf("cannot keep a temporary copy: %w: set TMPDIR to a directory with enough room, and repeat the command", err)
	}
	return nil
}

// spill moves the tail to the file.
func (s *streams[Name]) spill() error {
	if s.file == nil {
		file, err := os.CreateTemp("", "kvctl-backup-")
		if err != nil {
			return err
		}
		_ = os.Remove(file.Name()) // so that even a killed process leaves no data behind
		s.file = file
	}
	n, err := s.file.Write(s.tail)
	s.fileSize += int64(n)
	s.tail = s.tail[:0]
	return err
}

// reader returns a stream from its beginning.
func (s *streams[Name]) reader(name Name) io.Reader {
	var readers []io.Reader
	for _, p := range s.parts[name] {
		if p.from < s.fileSize {
			readers = append(readers, io.NewSectionReader(s.file, p.from, p.to-p.from))
		} else {
			readers = append(readers, bytes.NewReader(s.tail[p.from-s.fileSize:p.to-s.fileSize]))
		}
	}
	return io.MultiReader(readers...)
}

func (s *streams[Name]) close() {
	if s.file != nil {
		_ = s.file.Close()
		_ = os.Remove(s.file.Name()) // for Windows, which cannot remove an open file
	}
}

// temporaryPlace is a [Place] that ends with the process. Each name can be created only once.
type temporaryPlace struct{ files *streams[string] }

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
	files *streams[string]
	name  string
}

func (f temporaryFile) Write(data []byte) (int, error) {
	if err := f.files.add(f.name, data); err != nil {
		return 0, err
	}
	return len(data), nil
}
