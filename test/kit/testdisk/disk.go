// Package testdisk is a disk that can be slow, fill up, fail, and lose power. Its files are real,
// so a test can read and damage them. It never syncs them. Instead it remembers how to undo each
// change until the program has asked for a sync.
package testdisk

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"
)

// defaultFree is the free space that a disk reports.
const defaultFree = 1 << 40

// Disk is the disk of one node, over all its starts. Its methods may be called concurrently.
type Disk struct {
	// trash is the directory that keeps removed files until their removal is durable.
	trash string

	mu sync.Mutex
	// mounted is the file system of the running process, or nil.
	mounted *FS
	// files has the state of each file that was opened, by its present name.
	files map[string]*content
	// unsynced has the changes of each directory since its last sync, oldest first.
	unsynced map[string][]entryChange
	trashed  int

	delay, syncDelay  time.Duration
	free              uint64
	writeErr, syncErr error
}

// entryChange is a change of a directory: a file has moved from one name to another. A new file
// comes from "", and a removed one goes to the trash.
type entryChange struct {
	from, to string
	removed  bool
}

// New returns a disk. trash names a directory for its own use, on the file system of its files.
func New(trash string) *Disk {
	return &Disk{trash: trash, files: map[string]*content{}, unsynced: map[string][]entryChange{}}
}

// SetDelay sets the time that each synchronous write takes. Those are the writes of a log. Until
// that time is over, a power failure loses the write.
func (d *Disk) SetDelay(delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.delay = delay
}

// SetSyncDelay sets the time that each separate sync takes. That slows the storage down, and hardly the log.
func (d *Disk) SetSyncDelay(delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.syncDelay = delay
}

// SetFree sets the free space that the disk reports. With 0, it reports plenty.
func (d *Disk) SetFree(bytes uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.free = bytes
}

// FailWrites makes each write return err. nil ends that.
func (d *Disk) FailWrites(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writeErr = err
}

// FailSyncs makes each sync of a file return err. nil ends that.
func (d *Disk) FailSyncs(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.syncErr = err
}

// Mount returns the file system for a new process, and unmounts that of the last one.
func (d *Disk) Mount() *FS {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mounted = &FS{disk: d}
	return d.mounted
}

// Unmount refuses all further changes by the running process, as if it had been killed. What it
// has written stays, like in the page cache.
func (d *Disk) Unmount() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mounted = nil
}

// PowerOff unmounts the disk, and undoes every change that was not synced.
func (d *Disk) PowerOff() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mounted = nil
	var errs []error
	for name, c := range d.files {
		errs = append(errs, c.undo(name))
	}
	for _, changes := range d.unsynced {
		for _, change := range slices.Backward(changes) {
			errs = append(errs, change.undo())
		}
	}
	errs = slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, os.ErrNotExist) }) // a test has removed the file
	return errors.Join(errors.Join(errs...), d.forget())
}

func (c entryChange) undo() error {
	if c.from == "" {
		return os.Remove(c.to)
	}
	return os.Rename(c.to, c.from)
}

// Forget makes all changes durable. Call it before the files are changed from outside.
func (d *Disk) Forget() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.forget()
}

func (d *Disk) forget() error {
	clear(d.files)
	clear(d.unsynced)
	return os.RemoveAll(d.trash)
}

// move renames a file, and records that in its directory. The caller holds the lock.
func (d *Disk) move(change entryChange) error {
	if err := os.Rename(change.from, change.to); err != nil {
		return err
	}
	if c := d.files[change.from]; c != nil {
		d.files[change.to] = c
		delete(d.files, change.from)
	}
	dir := filepath.Dir(change.from)
	d.unsynced[dir] = append(d.unsynced[dir], change)
	return nil
}

// remove moves a file to the trash. The caller holds the lock.
func (d *Disk) remove(name string) error {
	if err := os.MkdirAll(d.trash, 0o700); err != nil {
		return err
	}
	d.trashed++
	return d.move(entryChange{from: name, to: filepath.Join(d.trash, strconv.Itoa(d.trashed)), removed: true})
}

// syncDir makes the changes of a directory durable. The caller holds the lock.
func (d *Disk) syncDir(dir string) error {
	var errs []error
	for _, change := range d.unsynced[dir] {
		if change.removed {
			delete(d.files, change.to)
			errs = append(errs, os.Remove(change.to))
		}
	}
	delete(d.unsynced, dir)
	return errors.Join(errs...)
}
