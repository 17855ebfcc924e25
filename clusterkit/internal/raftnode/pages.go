package raftnode

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime/debug"

	"go.etcd.io/bbolt"
)

// checkPages returns an error, which continues a sentence about the file, if opening a database
// for writes would crash the process. bbolt then reads all pages in a goroutine of its own, and
// panics at a damaged one. Other errors are left to that call.
func checkPages(path string) (err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil
	}
	db, err := bbolt.Open(path, 0, &bbolt.Options{ReadOnly: true, Timeout: boltOpenTimeout})
	if err != nil {
		return nil
	}
	defer func() { _ = db.Close() }() // it was only read
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("is damaged (%v)", cause)
		}
	}()
	return db.View(func(tx *bbolt.Tx) error {
		if info.Size() < tx.Size() {
			return errors.New("lacks its end")
		}
		if err := checkOrder(tx.Cursor()); err != nil {
			return err
		}
		return tx.ForEach(func(_ []byte, bucket *bbolt.Bucket) error { return checkOrder(bucket.Cursor()) })
	})
}

// checkOrder reads the keys of a bucket. Each must follow the one before, and a search must find it.
func checkOrder(all *bbolt.Cursor) error {
	search := all.Bucket().Cursor()
	var previous []byte
	for key, _ := all.First(); key != nil; key, _ = all.Next() {
		found, _ := search.Seek(key)
		if bytes.Compare(previous, key) >= 0 || !bytes.Equal(found, key) {
			return errors.New("is damaged (its keys are out of order)")
		}
		previous = key
	}
	return nil
}
