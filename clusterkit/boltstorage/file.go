package boltstorage

import (
	"errors"
	"fmt"
	"io/fs"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// replaceAdvice is the fix for a file that has lost data. It continues an error message.
const replaceAdvice = "restore it from a backup, or move it away while the node is stopped, so that NewDB copies the data from the other replicas"

// file is an open bbolt database whose transactions return an error where bbolt would panic.
type file struct {
	path string
	db   *bbolt.DB
	// stuck is set once bbolt has panicked at the beginning of a transaction. It then still holds
	// its locks, so any further call would hang.
	stuck atomic.Pointer[error]
	// writing is held during a write transaction. bbolt releases its own lock before failed is set.
	writing sync.Mutex
	// failed is set after a commit whose outcome on the disk is unknown. See [file.commit].
	failed atomic.Pointer[error]
	// seal is the last argument of [Store.SwapSeal], or "". Only the holder of bbolt's write lock uses it.
	seal string
}

// view runs a function in a read-only transaction.
func (f *file) view(read func(*bbolt.Tx) error) error { return f.transact(false, read) }

// update runs a function in a transaction, and commits it unless the function fails.
func (f *file) update(write func(*bbolt.Tx) error) error {
	return f.transact(true, func(tx *bbolt.Tx) error {
		if err := write(tx); err != nil {
			return err
		}
		if err := setFreelistUnsaved(tx, isFreelistLong(f.db)); err != nil {
			return err
		}
		return f.commit(tx)
	})
}

// commit renews the seal and commits. If a sync has failed, the disk may have the new meta page, while
// bbolt has already freed the pages that it refers to. Another commit would overwrite them, so all
// later transactions fail, as in the Raft store.
func (f *file) commit(tx *bbolt.Tx) error {
	if err := f.renewSeal(tx); err != nil {
		return err
	}
	err := tx.Commit()
	if err == nil || hasChangedNothing(err) {
		return err
	}
	err = fmt.Errorf("a commit has failed, and the file may or may not have it (%w): check the disk, and restart the node", err)
	f.failed.Store(&err)
	return err
}

// hasChangedNothing reports whether a commit has failed because the file could not take a page, as on a full disk.
func hasChangedNothing(err error) bool {
	write, ok := errors.AsType[*fs.PathError](err)
	return ok && write.Op == "write" || strings.HasPrefix(err.Error(), "file resize error") // bbolt does not wrap that cause
}

// transact does without bbolt's Update, which reads the file again after a panic. A second panic
// would keep the write lock.
func (f *file) transact(writable bool, use func(*bbolt.Tx) error) error {
	if writable {
		f.writing.Lock()
		defer f.writing.Unlock()
	}
	tx, err := f.begin(writable)
	if err != nil {
		return fileError(f.path, err)
	}
	defer func() { _ = tx.Rollback() }() // it fails only after a commit
	if failed := f.failed.Load(); failed != nil {
		return fileError(f.path, *failed)
	}
	return fileError(f.path, catchCorruption(func() error { return use(tx) }))
}

func (f *file) begin(writable bool) (*bbolt.Tx, error) {
	if stuck := f.stuck.Load(); stuck != nil {
		return nil, *stuck
	}
	var tx *bbolt.Tx
	var err error
	corruption := catchCorruption(func() error {
		tx, err = f.db.Begin(writable)
		return nil
	})
	if corruption != nil {
		f.stuck.Store(new(corruption))
		return nil, corruption
	}
	if errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		return nil, fmt.Errorf("%w: call Close only after the node has stopped", fs.ErrClosed)
	}
	return tx, err
}

func (f *file) close() error {
	_ = f.saveFreelist() // without the list, the next Open only takes longer
	if stuck := f.stuck.Load(); stuck != nil {
		return fileError(f.path, *stuck)
	}
	return fileError(f.path, f.db.Close())
}

// fileError adds the name of the file to an error. It returns nil for nil.
func fileError(path string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("boltstorage: %s: %w", path, err)
}

// catchCorruption calls a function that reads pages of bbolt, and turns a panic into an error.
// bbolt panics at a page that is invalid, and faults at one that the disk cannot read.
func catchCorruption(call func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case callerPanic:
			panic(cause.value)
		default:
			err = fmt.Errorf("the file is corrupt (%v): %s", cause, replaceAdvice)
		}
	}()
	return call()
}

// callerPanic wraps a panic of the caller's own function, which says nothing about the file.
type callerPanic struct{ value any }

// markCallerPanic lets a panic pass [catchCorruption]. It must be deferred.
func markCallerPanic() {
	if value := recover(); value != nil {
		panic(callerPanic{value})
	}
}
