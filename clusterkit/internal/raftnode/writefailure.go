package raftnode

import (
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"sync"

	"github.com/hashicorp/raft"
	bolterrors "go.etcd.io/bbolt/errors"
)

// currentTerm is the key of Raft's term.
const currentTerm = "CurrentTerm"

// bootstrapTerm is the term of a cluster's first entry. No leader is elected in it.
const bootstrapTerm = 1

// database has Raft's entries, its term and its vote.
type database interface {
	raft.LogStore
	raft.StableStore
}

// failStop ends the node after a failed write from which Raft cannot recover.
//
// Raft assumes that a failed write has changed nothing. But after a failed sync the
// database may have the change, and after a failed mapping it is unusable.
type failStop struct {
	database
	path string
	// failed is called once. It must not block.
	failed func(error)

	mu      sync.Mutex
	failure error
	// term is the last term that this process has written, if hasTerm is set.
	term    uint64
	hasTerm bool
}

func (s *failStop) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

func (s *failStop) StoreLogs(entries []*raft.Log) error {
	return s.write(func() error { return s.database.StoreLogs(entries) })
}

func (s *failStop) DeleteRange(first, last uint64) error {
	return s.write(func() error { return s.database.DeleteRange(first, last) })
}

func (s *failStop) Set(key, value []byte) error {
	return s.write(func() error { return s.database.Set(key, value) })
}

// SetUint64 ends the calling goroutine, which is one of Raft's, if a new term cannot be
// written. After an error Raft would panic. The start and the bootstrap get the error,
// because a caller waits for them.
func (s *failStop) SetUint64(key []byte, value uint64) error {
	set := func() error { return s.database.SetUint64(key, value) }
	if string(key) != currentTerm {
		return s.write(set)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hasTerm && s.term == value {
		return nil // the bootstrap writes its term twice, and checks only the first result
	}
	err := s.writeLocked(set)
	if err == nil {
		s.term, s.hasTerm = value, true
	} else if s.hasTerm && value > bootstrapTerm {
		s.stop(err)
		runtime.Goexit()
	}
	return err
}

func (s *failStop) write(do func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writeLocked(do)
}

func (s *failStop) writeLocked(do func() error) error {
	if s.failure != nil {
		return s.failure
	}
	err := do()
	// If a page cannot be written, as on a full disk, the transaction has no effect.
	if page, ok := errors.AsType[*fs.PathError](err); err != nil && (!ok || page.Op != "write") {
		s.stop(err)
	}
	return err
}

// stop refuses all further writes. The error is no ErrDataDir, because a restart may help.
func (s *failStop) stop(cause error) {
	if s.failure == nil && !errors.Is(cause, bolterrors.ErrDatabaseNotOpen) {
		s.failure = fmt.Errorf("%q cannot be written: %w: %s", s.path, cause, checkDisk)
		s.failed(s.failure)
	}
}
