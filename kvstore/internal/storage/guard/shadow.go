package guard

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/dgraph-io/badger/v4"
)

// OpenShadow opens the closed database in dir for reading, and changes nothing there. Badger cannot
// recover from a crash without writing. So it runs in the empty directory o.Dir, the shadow, which gets
// links to the tables and copies of the other files.
func OpenShadow(dir string, o badger.Options) (*badger.DB, error) {
	if err := fillShadow(o.Dir, dir); err != nil {
		return nil, err
	}
	if err := New(o.Dir, slog.New(slog.DiscardHandler)).Prepare(); err != nil {
		return nil, errors.New(strings.ReplaceAll(err.Error(), o.Dir, dir))
	}
	// A compaction would empty its inputs through the links.
	db, err := badger.Open(o.WithNumCompactors(0).WithNumLevelZeroTablesStall(math.MaxInt))
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", dir, err)
	}
	return db, nil
}

func fillShadow(shadow, dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, file := range files {
		name := file.Name()
		from := filepath.Join(dir, name)
		to := filepath.Join(shadow, name)
		switch kind := filepath.Ext(name); {
		case kind == ".sst":
			err = os.Symlink(from, to)
		case kind == memtableExt || name == badger.ManifestFilename:
			err = copySparse(from, to)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// copySparse copies a file without allocating the zeros at its end. It omits an empty file,
// which a crash can leave and Badger cannot open.
func copySparse(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil || len(content) == 0 {
		return err
	}
	if err := os.WriteFile(to, bytes.TrimRight(content, "\x00"), 0o600); err != nil {
		return err
	}
	return os.Truncate(to, int64(len(content)))
}
