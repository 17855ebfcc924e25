// Package protocol0 converts the log and the data that release 0.0.1 has stored.
//
// It writes new ones into the subdirectory "converting", and only reads the old ones. Moving the
// old log into that directory commits the conversion. Before that, the old program still runs on
// the directory, and the next call starts over. After that, the next call finishes the exchange.
package protocol0

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

const (
	logDir, dataDir = "log", "data"
	stagingDir      = "converting"
	// oldPrefix begins the names of the old log and data in stagingDir.
	oldPrefix = "old-"
	// damagedDir receives the old data if a part of them was damaged. Until the exchange, an
	// empty directory with this name in stagingDir says so.
	damagedDir = "damaged-d6d9e75"
)

// Conversion converts the directory of one store. The caller holds the lock of the node.
type Conversion struct {
	// Dir contains the directories of the log and the data.
	Dir     string
	StoreID string
	FS      durablefs.FS
	Logger  *slog.Logger
}

func (c Conversion) live(name string) string   { return filepath.Join(c.Dir, name) }
func (c Conversion) staged(name string) string { return filepath.Join(c.Dir, stagingDir, name) }

// Run converts the directory, unless it is empty or has a later format.
func (c Conversion) Run(ctx context.Context) error {
	began := time.Now()
	committed, err := exists(c.staged(oldPrefix + logDir))
	if err != nil {
		return err
	}
	if !committed {
		if err := os.RemoveAll(c.staged("")); err != nil {
			return err
		}
		if old, err := c.isOld(); err != nil || !old {
			return err
		}
		if err := c.stage(ctx); err != nil {
			_ = os.RemoveAll(c.staged("")) // or the next start does it
			return fmt.Errorf("%w; the old data are unchanged%s", err, c.spaceAdvice(err))
		}
	}
	if err := c.exchange(); err != nil {
		return fmt.Errorf("%w; nothing is lost, and the next start of this program finishes the conversion", err)
	}
	c.Logger.Info("converted the store of release 0.0.1", "took", time.Since(began).Round(time.Millisecond))
	return nil
}

// isOld reports whether the old release has written the directory. If the log is empty, the
// value log decides, which only later releases create.
func (c Conversion) isOld() (bool, error) {
	if header, err := recordHeaderOf(c.live(logDir)); err != nil || header != 0 {
		return header == oldRecordHeader, err
	}
	hasData, dataErr := exists(filepath.Join(c.live(dataDir), "MANIFEST"))
	hasValues, err := exists(filepath.Join(c.live(dataDir), "values"))
	return hasData && !hasValues, errors.Join(dataErr, err)
}

// stage writes the new log and data.
func (c Conversion) stage(ctx context.Context) error {
	if err := errors.Join(c.checkMovable(logDir), c.checkMovable(dataDir)); err != nil {
		return err
	}
	c.Logger.Info("converting the store of release 0.0.1", "dir", c.Dir, "mib", c.size()>>20)
	if err := c.convertLog(ctx); err != nil {
		return err
	}
	if err := c.convertData(ctx); err != nil {
		return err
	}
	// The old log may be missing, and the commit needs a directory to move.
	return errors.Join(c.FS.MkdirAll(c.live(logDir)), c.FS.SyncDir(c.staged("")))
}

// checkMovable refuses a directory on another disk. The exchange would fail halfway, or leave
// the data on the wrong disk.
func (c Conversion) checkMovable(name string) error {
	var parent, dir syscall.Stat_t
	if syscall.Stat(c.Dir, &parent) == nil && syscall.Lstat(c.live(name), &dir) == nil && (dir.Dev != parent.Dev || dir.Mode&syscall.S_IFMT != syscall.S_IFDIR) {
		return fmt.Errorf("%s is a link or a mount point: put its files into a plain directory with that name, and move them back after the conversion", c.live(name))
	}
	return nil
}

// exchange puts the new log and data in place of the old ones. It can be repeated. The log is
// first, because the old program refuses data without a log that it can read.
func (c Conversion) exchange() error {
	for _, name := range []string{logDir, dataDir} {
		pending, pendingErr := exists(c.staged(name))
		movedOut, err := exists(c.staged(oldPrefix + name))
		switch err = errors.Join(pendingErr, err); {
		case err != nil:
			return err
		case !pending:
			continue
		case movedOut:
			err = os.RemoveAll(c.live(name)) // an earlier release may have created an empty one
		default:
			err = c.move(c.live(name), c.staged(oldPrefix+name))
		}
		if err == nil {
			err = c.move(c.staged(name), c.live(name))
		}
		if err != nil {
			return err
		}
	}
	// The last start may have ended between a rename and its sync.
	if err := errors.Join(c.keepDamaged(), c.FS.SyncDir(c.Dir)); err != nil {
		return err
	}
	return os.RemoveAll(c.staged(""))
}

func (c Conversion) keepDamaged() error {
	if damaged, err := exists(c.staged(damagedDir)); err != nil || !damaged {
		return err
	}
	if err := c.move(c.staged(oldPrefix+dataDir), c.live(damagedDir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	c.Logger.Warn("the old data are kept, because a part was damaged: delete them when the cluster is healthy", "dir", c.live(damagedDir))
	return nil
}

// move is a durable rename into or out of the staging directory.
func (c Conversion) move(from, to string) error {
	if err := c.FS.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(c.FS.SyncDir(filepath.Dir(to)), c.FS.SyncDir(filepath.Dir(from)))
}

// reserveBytes is the free space that each step of a conversion needs at its start. Badger
// writes through mapped files, so a full disk would end the process.
const reserveBytes = 128 << 20

var errNoSpace = errors.New("the disk is too full")

func (c Conversion) checkSpace() error {
	free, err := c.FS.Free(c.Dir)
	if err == nil && free < reserveBytes {
		return errNoSpace
	}
	return err
}

// spaceAdvice returns the end of a message about a full disk, and "" for other errors.
func (c Conversion) spaceAdvice(err error) string {
	if !errors.Is(err, errNoSpace) && !errors.Is(err, syscall.ENOSPC) {
		return ""
	}
	// The value log repeats each key, which makes short values up to twice as large.
	size := c.size()
	return fmt.Sprintf(": make %d MiB free (up to %d MiB for short values), and start the node again", (size+2*reserveBytes)>>20, (2*size+2*reserveBytes)>>20)
}

// size returns the bytes of the old log and tables, as far as they can be listed.
func (c Conversion) size() (bytes int64) {
	for _, name := range []string{logDir, dataDir} {
		files, _ := os.ReadDir(c.live(name))
		for _, f := range files {
			if info, err := f.Info(); err == nil && (name == logDir || filepath.Ext(f.Name()) == ".sst") {
				bytes += info.Size()
			}
		}
	}
	return bytes
}

func exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
