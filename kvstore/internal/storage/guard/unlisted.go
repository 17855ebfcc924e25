package guard

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
)

// checkUnlisted returns an error if the manifest has lost the record of a table, which Badger
// would delete. After a crash, unlisted tables are normal: they are inputs or outputs of a
// compaction, or were being written from a memtable. Then other files have their entries.
func (g *Guard) checkUnlisted(files []fs.DirEntry, manifest badger.Manifest, newestListed uint64) error {
	var lastListed uint64
	for id := range manifest.Tables {
		lastListed = max(lastListed, id)
	}
	for _, f := range files {
		id, isTable := table.ParseFileID(f.Name())
		if !isTable || id <= lastListed {
			continue
		}
		name := filepath.Join(g.dir, f.Name())
		version, firstKey := describeTable(name)
		if version <= newestListed {
			continue
		}
		found, err := g.inMemtable(files, firstKey)
		if err != nil {
			return err
		}
		if !found {
			return fmt.Errorf("%s lacks its end, because it does not list %s: %s", filepath.Join(g.dir, badger.ManifestFilename), name, putBack)
		}
	}
	return nil
}

// describeTable returns the newest version in a table, and its first key with the version. They
// are zero for a table that was not completely written.
func describeTable(name string) (version uint64, firstKey []byte) {
	if info, err := os.Stat(name); err != nil || info.Size() == 0 {
		return 0, nil
	}
	t, err := openTable(name)
	if err != nil {
		return 0, nil
	}
	defer func() { _ = t.Close(-1) }() // it was only read
	return t.MaxVersion(), bytes.Clone(t.Smallest())
}

// inMemtable reports whether the file of a memtable has the key with its version.
func (g *Guard) inMemtable(files []fs.DirEntry, key []byte) (bool, error) {
	for _, f := range files {
		if filepath.Ext(f.Name()) != memtableExt {
			continue
		}
		content, err := os.ReadFile(filepath.Join(g.dir, f.Name()))
		if err != nil {
			return false, err
		}
		if bytes.Contains(content, key) {
			return true, nil
		}
	}
	return false, nil
}
