package boltstorage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// The format marker tells a file of this package from other bbolt files. A change to what
// partition.go, tree.go or record.go writes needs a new format, and a migration from this one.
const (
	formatBucket = "clusterkit/boltstorage"
	formatKey    = "format"
	format       = "1"
)

// lockTimeout is how long Open waits for another process to close the file.
const lockTimeout = time.Second

var errLocked = errors.New("the file is locked by another process or Store: close that one, or give each node its own file")

// openFile checks an existing file before it opens it for writes, or creates a new one.
func openFile(path string) (*file, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = create(path)
	case err != nil:
	case !info.Mode().IsRegular():
		err = errors.New(`the path is not a regular file: name a file, such as filepath.Join(dataDir, "items.db")`)
	case info.Size() == 0:
		err = errors.New("the file is empty, so it has lost its data: " + replaceAdvice)
	default:
		err = check(path)
	}
	if err != nil {
		return nil, err
	}
	// With NoFreelistSync, opening writes nothing. Each commit sets it again.
	db, err := openBolt(path, bbolt.Options{FreelistType: bbolt.FreelistMapType, NoFreelistSync: true})
	if err != nil {
		return nil, err
	}
	return &file{path: path, db: db}, nil
}

// create makes a file that appears complete or not at all. So a crash never leaves an empty one.
func create(path string) error {
	if err := durablefs.OS.MkdirAll(filepath.Dir(path)); err != nil {
		return err
	}
	// A rename would replace the file of a concurrent Open, and not all file systems have hard links.
	unlock, err := lockCreation(path)
	if err != nil {
		return err
	}
	defer unlock()
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return check(path) // another process has created it meanwhile
	}
	leaveEmpty := func(io.Writer) error { return nil }
	return durablefs.WriteWhole(path, leaveEmpty, func(temporary, path string) error {
		if err := initialize(temporary); err != nil {
			return err
		}
		return os.Rename(temporary, path)
	})
}

// lockCreation locks a file next to path. unlock removes it once path exists, because every later
// holder of any lock then finds path.
func lockCreation(path string) (unlock func(), err error) {
	lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = lock.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, errLocked
		}
		return nil, fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	return func() {
		if _, err := os.Stat(path); err == nil {
			_ = os.Remove(lock.Name()) // a file that stays does no harm
		}
		_ = lock.Close()
	}, nil
}

// initialize turns an empty file into a database with the format marker.
func initialize(path string) error {
	db, err := openBolt(path, bbolt.Options{})
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		bucket, err := tx.CreateBucket([]byte(formatBucket))
		if err != nil {
			return err
		}
		return bucket.Put([]byte(formatKey), []byte(format))
	})
	return cmp.Or(err, db.Close())
}

// check returns an error unless a file is complete and has this package's format. It only reads,
// because bbolt may change a file as soon as it opens it for writes.
func check(path string) error {
	db, err := openBolt(path, bbolt.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }() // it was only read
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	return catchCorruption(func() error {
		return db.View(func(tx *bbolt.Tx) error {
			if info.Size() < tx.Size() {
				return fmt.Errorf("the file is truncated to %d of %d bytes: %s", info.Size(), tx.Size(), replaceAdvice)
			}
			if err := checkFormat(tx); err != nil {
				return err
			}
			if isFreelistUnsaved(tx) {
				return checkPages(tx.Cursor())
			}
			return nil
		})
	})
}

func checkFormat(tx *bbolt.Tx) error {
	bucket := tx.Bucket([]byte(formatBucket))
	if bucket == nil {
		return errors.New("the file is a bbolt database of another program: choose another path")
	}
	if found := bucket.Get([]byte(formatKey)); string(found) != format {
		return fmt.Errorf("the file has the format %.20q, and this release reads %q: use the release that wrote it, or a later one", found, format)
	}
	return nil
}

// openBolt opens a file that exists, and explains the errors of bbolt.
func openBolt(path string, options bbolt.Options) (db *bbolt.DB, err error) {
	options.Timeout = lockTimeout
	corruption := catchCorruption(func() error {
		db, err = bbolt.Open(path, 0o600, &options)
		return nil
	})
	switch {
	case corruption != nil:
		return nil, corruption
	case err == nil:
		return db, nil
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, errLocked
	case isSystemError(err):
		return nil, err
	default:
		return nil, fmt.Errorf("the file is corrupt, or no bbolt database (%w): if the path is right, %s", err, replaceAdvice)
	}
}

// isSystemError reports whether an error is from the operating system, and not about a file's contents.
func isSystemError(err error) bool {
	return errors.As(err, new(syscall.Errno))
}
