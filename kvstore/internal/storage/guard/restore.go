package guard

import (
	"bytes"
	"fmt"
	"os"
	"slices"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
	"github.com/dgraph-io/ristretto/v2/z"
)

// deletionBit marks an entry of a table as the deletion of its key.
const deletionBit = 1

// restore writes the newest entry of each key in the inputs again, unless the database has
// that entry or a newer one. It returns the number of written keys. Nothing else may write
// or compact meanwhile. The tables must be uncompressed, and contain their values.
// If the outputs are complete, only deletions can be missing.
func restore(db *badger.DB, inputs, outputs []badger.TableInfo, complete bool) (keys int, err error) {
	var sources []y.Iterator
	for _, input := range inputs {
		t, err := openTable(table.NewFilename(input.ID, db.Opts().Dir))
		if err != nil {
			return 0, err
		}
		defer func() { _ = t.Close(-1) }() // it was only read
		sources = append(sources, t.NewIterator(table.NOCACHE))
	}
	old := table.NewMergeIterator(sources, false)
	defer func() { _ = old.Close() }()

	txn := db.NewTransaction(false)
	defer txn.Discard()
	present := txn.NewIterator(badger.IteratorOptions{AllVersions: true})
	defer present.Close()
	batch := db.NewWriteBatch()
	defer batch.Cancel()

	var key []byte
	old.Rewind()
	for old.Valid() {
		if bytes.Equal(key, y.ParseKey(old.Key())) {
			old.Next() // an older entry
			continue
		}
		key = bytes.Clone(y.ParseKey(old.Key()))
		entry := old.Value()
		if complete && entry.Meta&deletionBit == 0 {
			continue
		}
		if i := slices.IndexFunc(outputs, func(t badger.TableInfo) bool { return within(t, key) }); i >= 0 {
			old.Seek(y.KeyWithTs(y.ParseKey(outputs[i].Right), ^uint64(0)))
			continue
		}
		present.Seek(key)
		found := present.Valid() && bytes.Equal(present.Item().Key(), key)
		switch {
		case found && present.Item().Version() >= y.ParseTs(old.Key()):
			continue // the database has this entry or a newer one
		case entry.Meta&deletionBit == 0:
			err = batch.Set(key, bytes.Clone(entry.Value))
		case found:
			err = batch.Delete(key)
		default:
			continue // the deletion has nothing to hide
		}
		if err != nil {
			return 0, err
		}
		keys++
	}
	return keys, batch.Flush()
}

// within reports whether the key lies inside an output that was written, where nothing is
// missing. A table in level zero proves nothing, because it may come from a memtable.
func within(t badger.TableInfo, key []byte) bool {
	return t.Level > 0 && bytes.Compare(y.ParseKey(t.Left), key) < 0 && bytes.Compare(key, y.ParseKey(t.Right)) < 0
}

// openTable opens a table for reading. Badger panics if the end of the file is damaged.
func openTable(name string) (t *table.Table, err error) {
	file, err := z.OpenMmapFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, fmt.Errorf("%s cannot be opened: %w", name, err)
	}
	defer func() {
		if recover() != nil {
			_ = file.Close(-1) // it was only read
			err = fmt.Errorf("%s is damaged, or lacks its end", name)
		}
	}()
	t, err = table.OpenTable(file, table.Options{})
	if err != nil {
		return nil, fmt.Errorf("%s cannot be read: %w", name, err)
	}
	return t, nil
}
