// Package durablefs contains file operations whose effect is on disk when they return.
package durablefs

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"unsafe"
)

// A sector is the unit in which a disk writes. A crash during a write can damage all of
// each sector that is being written, also the bytes that the write does not change.
const (
	// Sector is the size of the smallest sectors.
	Sector = 512
	// LargeSector is the size of the sectors of most newer disks. Some of them accept
	// writes of 512 bytes, for which they rewrite the whole sector.
	LargeSector = 4 << 10
)

// Align rounds n up to a multiple of [Sector].
func Align(n int64) int64 { return AlignTo(n, Sector) }

// AlignTo rounds n up to a multiple of sector, which is a power of two.
func AlignTo(n, sector int64) int64 { return (n + sector - 1) &^ (sector - 1) }

// FS is a file system. Tests replace [OS] to inject faults and crashes. All names are
// full paths.
type FS interface {
	// MkdirAll creates dir and its parents durably.
	MkdirAll(dir string) error
	// List returns the names of the files in dir, without the path of dir.
	List(dir string) ([]string, error)
	// Open opens a file for reading and writing. If create is set, it creates a
	// missing file.
	Open(name string, create bool) (File, error)
	// Rename and Remove become durable with the next SyncDir.
	Rename(from, to string) error
	Remove(name string) error
	SyncDir(dir string) error
	// Free returns the free space of the file system that contains dir, in bytes.
	Free(dir string) (uint64, error)
}

// File is an open file of an [FS].
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// ReadAround is like ReadAt, for short reads in any order from files that fit into
	// memory. If it has to read the disk, it also loads the surroundings into the page cache.
	ReadAround(p []byte, off int64) (n int, err error)
	Size() (int64, error)
	// SectorSize returns the unit in which writes to this file reach the disk:
	// [Sector] if that is certain, and otherwise [LargeSector].
	SectorSize() int64
	Truncate(size int64) error
	// Sync makes the content and the size of the file durable. Other metadata may
	// be lost.
	Sync() error
	// WriteSync overwrites the file at off with p and makes that durable. off and
	// the length of p are multiples of SectorSize, and p is at the start of a
	// [Buffer]. Calls for the same file are never concurrent.
	WriteSync(p []byte, off int64) error
	// WriteDirect is like WriteSync, but only the next Sync makes the data durable.
	WriteDirect(p []byte, off int64) error
}

// OS is the file system of the operating system.
var OS FS = osFS{}

type osFS struct{}

func (fs osFS) MkdirAll(dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	parent := filepath.Dir(dir)
	if parent != dir {
		if err := fs.MkdirAll(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return fs.SyncDir(parent)
}

func (osFS) List(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, nil
}

func (osFS) Open(name string, create bool) (File, error) {
	flags := os.O_RDWR
	if create {
		flags |= os.O_CREATE
	}
	f, err := os.OpenFile(name, flags, 0o600)
	if err != nil {
		return nil, err
	}
	return &osFile{File: f, direct: openDirect(name)}, nil
}

func (osFS) Rename(from, to string) error { return os.Rename(from, to) }

func (osFS) Remove(name string) error { return os.Remove(name) }

func (osFS) SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func (osFS) Free(dir string) (uint64, error) {
	space, err := SpaceOf(dir)
	return space.Free, err
}

// osFile is an open file. direct is the same file, opened for writes that bypass
// the page cache, or nil if that is not possible.
type osFile struct {
	*os.File
	direct *os.File
}

// AroundBytes is how much ReadAround reads from the disk at once.
const AroundBytes = 256 << 10

func (f *osFile) ReadAround(p []byte, off int64) (n int, err error) {
	read, missing := readCached(f.File, p, off)
	if read {
		return len(p), nil
	}
	if missing {
		prefetch(f.File, off-off%AroundBytes, AroundBytes)
	}
	return f.ReadAt(p, off)
}

func (f *osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f *osFile) SectorSize() int64 {
	// The page cache writes whole blocks to any disk.
	if f.direct != nil && hasSmallSectors(f.direct) {
		return Sector
	}
	return LargeSector
}

func (f *osFile) Sync() error { return syncData(f.File) }

func (f *osFile) WriteSync(p []byte, off int64) error {
	durable, err := f.write(p, off, true)
	if err != nil || durable {
		return err
	}
	return f.Sync()
}

func (f *osFile) WriteDirect(p []byte, off int64) error {
	_, err := f.write(p, off, false)
	return err
}

// write bypasses the page cache if possible. It reports whether the data are durable.
func (f *osFile) write(p []byte, off int64, sync bool) (durable bool, err error) {
	if f.direct != nil {
		written, err := writeDirect(f.direct, p, off, sync)
		if written || err != nil {
			return sync, err
		}
		err = f.direct.Close() // the file system or the disk does not support it
		f.direct = nil
		if err != nil {
			return false, err
		}
	}
	_, err = f.WriteAt(p, off)
	return false, err
}

// Buffer returns an empty buffer with room for n bytes. It starts at a page of
// memory, as writes that bypass the page cache need it.
func Buffer(n int64) []byte {
	const page = 4 << 10
	b := make([]byte, n+page)
	start := -uintptr(unsafe.Pointer(unsafe.SliceData(b))) % page
	return b[start : start : int64(start)+n]
}

func (f *osFile) Close() error {
	err := f.File.Close()
	if f.direct != nil {
		err = errors.Join(err, f.direct.Close())
	}
	return err
}
