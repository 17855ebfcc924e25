package raftnode

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// ReplaceDatabase atomically replaces raft.db in dir by one with the given entries, and the
// given values for term and vote. No [Store] may be open.
func ReplaceDatabase(dir string, entries []*raft.Log, values map[string][]byte) error {
	path := filepath.Join(dir, "raft.db")
	next := path + ".next"
	if err := os.RemoveAll(next); err != nil {
		return err
	}
	defer func() { _ = os.Remove(next) }()
	bolt, err := raftboltdb.NewBoltStore(next)
	if err != nil {
		return err
	}
	db := checkedStore{BoltStore: bolt}
	err = db.StoreLogs(entries)
	for key, value := range values {
		if err == nil {
			err = db.Set([]byte(key), value)
		}
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return err
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return durablefs.OS.SyncDir(dir)
}

// UnsealEntry returns the data of an entry of raft.db, if it has a correct checksum.
func UnsealEntry(entry *raft.Log) (data []byte, sealed bool) {
	return unseal(entry.Data, entryHeader(entry))
}

// UnsealValue is like [UnsealEntry] for the term and the vote.
func UnsealValue(key string, stored []byte) (value []byte, sealed bool) {
	return unseal(stored, []byte(key))
}
