package storetest

import (
	"errors"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/base/durable"
)

// Disk is the file system of a node. It can run out of space, and fail under
// the node's log.
type Disk struct {
	durable.FS

	mu    sync.Mutex
	fault map[string]error // by operation, "write" or "sync"
	left  uint64           // free bytes to report at most, unless 0
}

// Fail makes each "write" or each "sync" of the log return err.
func (d *Disk) Fail(op string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = map[string]error{op: err}
}

// SetFull makes the disk report almost no free space, or the real amount.
func (d *Disk) SetFull(full bool) {
	if full {
		d.SetFree(1 << 20)
	} else {
		d.SetFree(0)
	}
}

// SetFree makes the disk report this many free bytes. With 0 it reports the real
// number.
func (d *Disk) SetFree(bytes uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.left = bytes
}

func (d *Disk) check(op string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.fault[op]
}

// broken returns the error with which the disk currently fails.
func (d *Disk) broken() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, err := range d.fault {
		return err
	}
	return nil
}

// Free implements [durable.FS].
func (d *Disk) Free(dir string) (uint64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.left > 0 {
		return d.left, nil
	}
	return d.FS.Free(dir)
}

// Open implements [durable.FS].
func (d *Disk) Open(name string, create bool) (durable.File, error) {
	f, err := d.FS.Open(name, create)
	if err != nil {
		return nil, err
	}
	return &diskFile{f, d}, nil
}

type diskFile struct {
	durable.File
	disk *Disk
}

func (f *diskFile) WriteAt(p []byte, off int64) (int, error) {
	if err := f.disk.check("write"); err != nil {
		return 0, err
	}
	return f.File.WriteAt(p, off)
}

func (f *diskFile) Sync() error {
	if err := f.disk.check("sync"); err != nil {
		return err
	}
	return f.File.Sync()
}

func (f *diskFile) WriteSync(p []byte, off int64) error {
	if err := errors.Join(f.disk.check("write"), f.disk.check("sync")); err != nil {
		return err
	}
	return f.File.WriteSync(p, off)
}
