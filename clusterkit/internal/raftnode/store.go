package raftnode

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Timing of Raft. Followers handle heartbeats in order with other requests, which may
// wait for the disk, so the timeouts leave room for a busy machine. They are twice the
// value that caused no election within a minute on two overloaded cores.
const (
	// ElectionTimeout is how long a follower waits for its leader. It checks at
	// random intervals of one to two timeouts, so it starts an election after one to
	// three. With pre-vote, the last of the remaining followers to notice decides.
	ElectionTimeout = 500 * time.Millisecond
	// LeaderLease is how long a leader continues without its followers.
	LeaderLease = 500 * time.Millisecond
	// CommitTimeout limits how late a follower learns that an entry is committed
	// when no other entry follows. Each time costs an empty message. Changes of the map
	// do not wait for it: see spread in package controller.
	CommitTimeout = 150 * time.Millisecond
	rpcTimeout    = 2 * time.Second

	snapshotsKept     = 2
	snapshotThreshold = 1024
	trailingLogs      = 2048
	boltOpenTimeout   = 2 * time.Second
)

// Store is Raft's part of the data directory.
type Store struct {
	bolt      *raftboltdb.BoltStore
	checked   *checkedStore
	guard     *failStop
	logs      raft.LogStore
	stable    raft.StableStore
	snapshots raft.SnapshotStore
	writes    *writeWatch
	// running is the Raft server that uses the store, once it has started.
	running atomic.Pointer[raft.Raft]
}

// OpenStore refuses a store with damaged entries. If damage is found later, or a write
// fails with an unknown outcome, it calls failed, which must not block.
func OpenStore(dir string, failed func(error), log hclog.Logger) (*Store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fault.DataDir("%q cannot be created: %w: give this user access", dir, err)
	}
	s, err := openFiles(dir, false, failed, log)
	if err != nil {
		return nil, err
	}
	if err := discardInterrupted(dir, s.checked, s.snapshots); err != nil {
		return nil, errors.Join(fault.DataDir("%q cannot be written: %w: %s", dir, err, checkDisk), s.Close())
	}
	return s, nil
}

// OpenStoreReadOnly opens an existing store for the methods that inspect it. It changes no file.
func OpenStoreReadOnly(dir string) (*Store, error) {
	return openFiles(dir, true, func(error) {}, hclog.NewNullLogger())
}

func openFiles(dir string, readOnly bool, failed func(error), log hclog.Logger) (*Store, error) {
	path := filepath.Join(dir, "raft.db")
	if err := checkPages(path); err != nil {
		return nil, fault.DataDir("%q %w: restore the directory, or start with an empty directory", path, err)
	}
	bolt, err := raftboltdb.New(raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			Timeout:        boltOpenTimeout,
			ReadOnly:       readOnly,
			NoFreelistSync: true,
			FreelistType:   bbolt.FreelistMapType,
		},
	})
	if err != nil {
		return nil, fault.DataDir("Raft log in %q cannot be opened: %w: %s", dir, err, advice(err))
	}
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, log)
	if err != nil {
		return nil, errors.Join(fault.DataDir("snapshots in %q cannot be used: %w: give this user access", dir, err), bolt.Close())
	}
	checked := &checkedStore{BoltStore: bolt, path: path, failed: failed}
	if err := checked.verify(snapshots); err != nil {
		return nil, errors.Join(err, bolt.Close())
	}
	db, writes := &failStop{database: checked, path: path, failed: failed}, &writeWatch{}
	cache, err := raft.NewLogCache(512, watchedLogs{db, writes})
	if err != nil {
		return nil, errors.Join(err, bolt.Close())
	}
	return &Store{bolt: bolt, checked: checked, guard: db, logs: cache, stable: watchedStable{db, writes}, snapshots: snapshots, writes: writes}, nil
}

const checkDisk = "check the disk, its free space, this user's access and the limit of open files, and start the node again"

// advice says what to do about a store that cannot be used. An error of the system is no
// reason to give up the data.
func advice(err error) string {
	if _, system := errors.AsType[syscall.Errno](err); system {
		return checkDisk
	}
	return "if the disk works and another start fails too, restore the directory, or start with an empty directory"
}

// discardInterrupted removes what a crash or a failed write has left: unfinished
// snapshots, and the term of a bootstrap without its entry. With that term, Raft would
// refuse to bootstrap again.
func discardInterrupted(dir string, db database, snapshots raft.SnapshotStore) error {
	unfinished, _ := fs.Glob(os.DirFS(dir), "snapshots/*.tmp") // the pattern is valid
	for _, name := range unfinished {
		_ = os.RemoveAll(filepath.Join(dir, name)) // Raft ignores those that remain
	}
	term, err := db.GetUint64([]byte(currentTerm))
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return nil
	}
	if err != nil || term != bootstrapTerm {
		return err
	}
	if used, err := raft.HasExistingState(db, raft.NewInmemStore(), snapshots); err != nil || used {
		return err
	}
	return db.SetUint64([]byte(currentTerm), 0)
}

// Empty reports whether Raft has never run here.
func (s *Store) Empty() (bool, error) {
	used, err := raft.HasExistingState(s.logs, s.stable, s.snapshots)
	if err != nil {
		return false, fault.DataDir("Raft log cannot be read: %w: %s", err, advice(err))
	}
	return !used, nil
}

// StartRaft starts Raft with this store. Raft sends true to notify when this node becomes
// the leader, and false when it no longer is. Raft blocks until the value is received.
func (s *Store) StartRaft(id string, state raft.FSM, transport raft.Transport, notify chan<- bool, log hclog.Logger) (_ *raft.Raft, err error) {
	defer func() {
		// Raft panics if it cannot write its term. It also panics if it cannot read the newest
		// snapshot, and the log does not reach back to an older one.
		if cause := recover(); cause != nil {
			err = fmt.Errorf("its log or its newest snapshot cannot be used: %v", cause)
		}
		if err != nil {
			err = fault.DataDir("Raft cannot start: %w: %s", err, advice(err))
		}
	}()
	r, err := raft.NewRaft(raftConfig(id, notify, log), state, s.logs, s.stable, s.snapshots, transport)
	s.running.Store(r)
	return r, err
}

// Close closes the files.
func (s *Store) Close() error { return s.bolt.Close() }

func raftConfig(id string, notify chan<- bool, log hclog.Logger) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(id)
	c.HeartbeatTimeout = ElectionTimeout
	c.ElectionTimeout = ElectionTimeout
	c.LeaderLeaseTimeout = LeaderLease
	c.CommitTimeout = CommitTimeout
	c.SnapshotThreshold = snapshotThreshold
	c.TrailingLogs = trailingLogs
	c.NotifyCh = notify
	c.Logger = log
	c.NoLegacyTelemetry = true
	return c
}
