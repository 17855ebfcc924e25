package offline

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

const databaseFile = "raft.db"

// database is the converted content of raft.db. Snapshots keep it small.
type database struct {
	entries []*raft.Log
	// values are the term and the vote.
	values map[string][]byte
	// oldValues is set if a value had no checksum.
	oldValues bool
}

// readDatabase reads raft.db without changing it. What has a checksum is already converted.
func readDatabase(dir string) (db database, err error) {
	path := filepath.Join(dir, databaseFile)
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil { // bbolt trusts its pages
			err = fmt.Errorf("it is damaged: %v", cause)
		}
		if err != nil {
			err = fault.DataDir("%q of release 0.0.1 cannot be read: %w: give this user access, restore the directory, or join again with an empty one", path, err)
		}
	}()
	bolt, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{ReadOnly: true, Timeout: 2 * time.Second}})
	if err != nil {
		return db, err
	}
	defer func() { _ = bolt.Close() }() // it was only read
	err = errors.Join(db.readValues(bolt), db.readEntries(bolt))
	return db, err
}

func (db *database) readValues(store raft.StableStore) error {
	const candidate, termBytes = "LastVoteCand", 8
	db.values = make(map[string][]byte)
	for _, key := range []string{"CurrentTerm", "LastVoteTerm", candidate} {
		value, err := store.Get([]byte(key))
		if errors.Is(err, raftboltdb.ErrKeyNotFound) {
			continue
		} else if err != nil {
			return err
		}
		if plain, sealed := raftnode.UnsealValue(key, value); sealed {
			value = plain
		} else {
			db.oldValues = true
		}
		if key != candidate && len(value) != termBytes {
			return fmt.Errorf("%s is damaged", key)
		}
		db.values[key] = value
	}
	return nil
}

func (db *database) readEntries(store raft.LogStore) error {
	first, firstErr := store.FirstIndex()
	last, err := store.LastIndex()
	if err = errors.Join(firstErr, err); err != nil {
		return err
	}
	for i := first; i <= last; i++ {
		entry := new(raft.Log)
		err := store.GetLog(i, entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			continue // a snapshot from the leader leaves a gap
		}
		if plain, sealed := raftnode.UnsealEntry(entry); sealed {
			entry.Data = plain
		} else if err == nil && entry.Type == raft.LogCommand {
			entry.Data, err = convertCommand(entry.Data)
		}
		if err != nil {
			return fmt.Errorf("entry %d: %w", i, err)
		}
		db.entries = append(db.entries, entry)
	}
	return nil
}

// discardUnused removes the old raft.db of a node that has not found a cluster. It has only the
// term 0. Any other file is left to today's reader, with its errors.
func discardUnused(dir string) error {
	if db, err := readDatabase(dir); err == nil && db.oldValues && len(db.entries) == 0 {
		if err := os.Remove(filepath.Join(dir, databaseFile)); err != nil {
			return fault.DataDir("%w: give this user access", err)
		}
	}
	return nil
}
