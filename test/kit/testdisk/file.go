package testdisk

import (
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// content knows how to undo the changes of a file since its last sync.
type content struct{ unsynced []overwritten }

// overwritten is the state of a file before one change: its size, and its bytes at an offset.
type overwritten struct {
	size, offset int64
	bytes        []byte
}

func (c *content) undo(name string) error {
	if len(c.unsynced) == 0 {
		return nil
	}
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	for _, old := range slices.Backward(c.unsynced) {
		_, writeErr := f.WriteAt(old.bytes, old.offset)
		err = errors.Join(err, writeErr, f.Truncate(old.size))
	}
	return errors.Join(err, f.Close())
}

// file implements [durablefs.File].
type file struct {
	*os.File
	fs      *FS
	content *content
}

func (f *file) ReadAround(p []byte, off int64) (int, error) { return f.ReadAt(p, off) }

func (f *file) SectorSize() int64 { return durablefs.Sector }

func (f *file) Size() (int64, error) { return f.Seek(0, io.SeekEnd) }

// remember saves the bytes from one offset to another, and returns the size of the file.
func (f *file) remember(from, to int64) (size int64, err error) {
	size, err = f.Size()
	if err != nil {
		return 0, err
	}
	old := overwritten{size: size, offset: from, bytes: make([]byte, max(0, min(to, size)-from))}
	if _, err := f.ReadAt(old.bytes, from); err != nil {
		return 0, err
	}
	f.content.unsynced = append(f.content.unsynced, old)
	return size, nil
}

func (f *file) WriteAt(p []byte, off int64) (int, error) {
	if err := f.WriteDirect(p, off); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (f *file) WriteDirect(p []byte, off int64) error {
	return f.fs.change(func() error {
		if err := f.fs.disk.writeErr; err != nil {
			return err
		}
		end := off + int64(len(p))
		size, err := f.remember(off, end)
		if err != nil {
			return err
		}
		if off >= size && len(p) > 0 && durablefs.IsZero(p) {
			return f.File.Truncate(end) // a hole takes neither time nor space
		}
		_, err = f.File.WriteAt(p, off)
		return err
	})
}

func (f *file) Truncate(size int64) error {
	return f.fs.change(func() error {
		oldSize, err := f.Size()
		if err != nil {
			return err
		}
		end, err := durablefs.EndOfData(f, oldSize) // restoring the size restores the zeros
		if err != nil {
			return err
		}
		if _, err := f.remember(size, end); err != nil {
			return err
		}
		return f.File.Truncate(size)
	})
}

func (f *file) Sync() error {
	f.fs.disk.mu.Lock()
	delay := f.fs.disk.syncDelay
	f.fs.disk.mu.Unlock()
	if delay > 0 {
		<-time.After(delay)
	}
	return f.syncNow()
}

func (f *file) syncNow() error {
	return f.fs.change(func() error {
		if err := f.fs.disk.syncErr; err != nil {
			return err
		}
		f.content.unsynced = nil
		return nil
	})
}

func (f *file) WriteSync(p []byte, off int64) error {
	if err := f.WriteDirect(p, off); err != nil {
		return err
	}
	f.fs.disk.mu.Lock()
	delay := f.fs.disk.delay
	f.fs.disk.mu.Unlock()
	if delay > 0 {
		<-time.After(delay)
	}
	return f.syncNow()
}
