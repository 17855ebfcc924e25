package durablefs

import (
	"bufio"
	"cmp"
	"io"
	"os"
	"path/filepath"
	"runtime"
)

// ReplaceFile replaces the file at path with what write writes, or creates it. The new file appears
// whole or not at all, and only its owner can read it. If write fails, the old file stays.
func ReplaceFile(path string, write func(io.Writer) error) error {
	return WriteWhole(path, write, os.Rename)
}

// WriteFile is like [ReplaceFile], for content that is in memory.
func WriteFile(path string, content []byte) error {
	return ReplaceFile(path, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// CreateFile is like [ReplaceFile], but returns [os.ErrExist] if the file exists. The file system
// must support hard links.
func CreateFile(path string, write func(io.Writer) error) error {
	return WriteWhole(path, write, os.Link)
}

// WriteWhole writes a temporary file next to path, and lets publish give it that name.
func WriteWhole(path string, write func(io.Writer) error, publish func(from, to string) error) error {
	dir := filepath.Dir(path)
	temporary, err := os.CreateTemp(dir, filepath.Base(path)+".*.tmp")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(temporary.Name()) }() // a file that stays does no harm
	if err := fillAndClose(temporary, write); err != nil {
		return err
	}
	if err := publish(temporary.Name(), path); err != nil {
		return err
	}
	if runtime.GOOS == "windows" {
		return nil // it cannot sync a directory
	}
	return OS.SyncDir(dir)
}

func fillAndClose(f *os.File, write func(io.Writer) error) (err error) {
	defer func() { err = cmp.Or(err, f.Close()) }()
	buffered := bufio.NewWriter(&steadyFile{file: f})
	if err := write(buffered); err != nil {
		return err
	}
	if err := buffered.Flush(); err != nil {
		return err
	}
	return f.Sync()
}

// writebackBytes is how much a [steadyFile] leaves in the page cache.
const writebackBytes = 256 << 10

// steadyFile passes a growing file to the disk in small steps. One large sync at its end would stall
// the write-ahead log of a node on the same disk.
type steadyFile struct {
	file    *os.File
	pending int
}

func (s *steadyFile) Write(p []byte) (int, error) {
	n, err := s.file.Write(p)
	s.pending += n
	if s.pending >= writebackBytes {
		s.pending = 0
		startWriteback(s.file)
	}
	return n, err
}
