package boltstorage

import (
	"bytes"
	"errors"

	"go.etcd.io/bbolt"
)

// bbolt writes its list of free pages with each commit. After a large partition has moved away,
// that list would slow down every write, until the space is used again. So a long list is saved
// only by Close. After a crash, bbolt rebuilds it by reading the whole file.
//
// A short list is always saved, because bbolt also rebuilds an unsaved one after each failed commit.
// On a full disk, the list is short and most commits fail.
const (
	// longFreelist is the number of free pages above which commits do not save the list.
	longFreelist = 4096
	// unsavedKey exists in formatBucket if the last commit did not save the list.
	unsavedKey = "freelist unsaved"
)

func isFreelistLong(db *bbolt.DB) bool {
	stats := db.Stats()
	return stats.FreePageN+stats.PendingPageN > longFreelist
}

func isFreelistUnsaved(tx *bbolt.Tx) bool {
	return tx.Bucket([]byte(formatBucket)).Get([]byte(unsavedKey)) != nil
}

// setFreelistUnsaved decides whether the commit of tx leaves out the list.
func setFreelistUnsaved(tx *bbolt.Tx, unsaved bool) error {
	tx.DB().NoFreelistSync = unsaved // only the holder of the write lock reads it
	switch {
	case unsaved == isFreelistUnsaved(tx):
		return nil
	case unsaved:
		return tx.Bucket([]byte(formatBucket)).Put([]byte(unsavedKey), []byte{1})
	default:
		return tx.Bucket([]byte(formatBucket)).Delete([]byte(unsavedKey))
	}
}

// saveFreelist makes the next Open fast.
func (f *file) saveFreelist() error {
	return f.transact(true, func(tx *bbolt.Tx) error {
		if !isFreelistUnsaved(tx) {
			return nil
		}
		if err := setFreelistUnsaved(tx, false); err != nil {
			return err
		}
		return f.commit(tx)
	})
}

// checkPages visits all pages below a cursor, and fails or panics at a corrupt one. It must precede
// a rebuild of the list, which runs in a goroutine of bbolt where a panic would end the process.
func checkPages(cursor *bbolt.Cursor) error {
	bucket := cursor.Bucket()
	search := bucket.Cursor()
	var previous []byte
	for name, value := cursor.First(); name != nil; name, value = cursor.Next() {
		found, _ := search.Seek(name)
		if bytes.Compare(name, previous) <= 0 || !bytes.Equal(found, name) {
			return errors.New("the file is corrupt (its keys are out of order): " + replaceAdvice)
		}
		previous = name
		if value != nil {
			continue
		}
		if err := checkPages(bucket.Bucket(name).Cursor()); err != nil {
			return err
		}
	}
	return nil
}
