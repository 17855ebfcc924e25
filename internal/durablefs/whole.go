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
	buffered := bufio.NewWriter(f)
	if err := write(buffered); err != nil {
		return err
	}
	if err := buffered.Flush(); err != nil {
		return err
	}
	return f.Sync()
}
