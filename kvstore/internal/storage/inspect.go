package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/guard"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

// Inspect calls visit for each item of a closed store whose key begins with one of the bytes in
// spaces, and returns the checkpoints. It changes nothing in dir. visit may keep its arguments.
func Inspect(dir string, spaces []byte, visit func(partition uint32, key, value []byte)) (_ map[uint32]Checkpoint, err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	shadow, err := os.MkdirTemp("", "kvstore-inspect-")
	if err != nil {
		return nil, fmt.Errorf("storage: %w: set TMPDIR to a directory that can be written", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(shadow)) }()
	s := &Store{checkpoints: map[uint32]Checkpoint{}, damaged: map[uint32]damage{}}
	s.db, err = guard.OpenShadow(dir, badgerOptions(Options{Dir: shadow, MemTableBytes: defaultMemTableBytes}))
	if err != nil {
		return nil, fmt.Errorf("storage: %w", err)
	}
	defer func() { err = errors.Join(err, s.db.Close()) }()
	s.values, err = valuelog.Open(valuelog.Options{Dir: filepath.Join(dir, "values")})
	if err != nil {
		return nil, fmt.Errorf("storage: %w", err)
	}
	defer func() { err = errors.Join(err, s.values.Close()) }()

	txn := s.db.NewTransaction(false)
	defer txn.Discard()
	it := txn.NewIterator(badger.IteratorOptions{})
	defer it.Close()
	if err := s.surveyCheckpoints(txn, it); err != nil {
		return nil, err
	}
	for partition, c := range s.checkpoints {
		g := layout.Generation{Partition: partition, Number: c.Generation}
		for _, space := range spaces {
			if err := s.visitSpace(it, g, space, visit); err != nil {
				return nil, err
			}
		}
	}
	return s.checkpoints, nil
}

// visitSpace calls visit for each item of g whose key begins with the byte space.
func (s *Store) visitSpace(it *badger.Iterator, g layout.Generation, space byte, visit func(partition uint32, key, value []byte)) error {
	prefix := g.Key([]byte{space})
	for it.Seek(prefix); it.ValidForPrefix(prefix); it.Next() {
		v, _, err := s.readItemUpTo(it.Item(), g, AllValues)
		if err != nil {
			return err
		}
		key := it.Item().KeyCopy(nil)[layout.ItemPrefix:]
		visit(g.Partition, key, v.Data)
	}
	return nil
}
