package raftnode

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// failingDatabase returns err for entries and terms.
type failingDatabase struct {
	database
	err error
}

func (d *failingDatabase) StoreLogs([]*raft.Log) error    { return d.err }
func (d *failingDatabase) SetUint64([]byte, uint64) error { return d.err }

var errFull = &fs.PathError{Op: "write", Err: syscall.ENOSPC}

func TestOnlyAWriteWithoutEffectMayBeRepeated(t *testing.T) {
	for cause, want := range map[error]error{errFull: nil, syscall.EIO: syscall.EIO} {
		var reported error
		db := &failingDatabase{err: cause}
		s := &failStop{database: db, failed: func(err error) { reported = err }}
		if err := s.StoreLog(&raft.Log{}); !errors.Is(err, cause) {
			t.Errorf("the write returned %v, want %v", err, cause)
		}
		db.err = nil
		if err := s.StoreLog(&raft.Log{}); !errors.Is(err, want) || !errors.Is(reported, want) {
			t.Errorf("after %v, the next write returned %v and the node ended with %v, want %v", cause, err, reported, want)
		}
	}
}

func TestRaftDoesNotGoOnWithoutItsTerm(t *testing.T) {
	var reported error
	db := &failingDatabase{}
	s := &failStop{database: db, failed: func(err error) { reported = err }}
	if err := s.SetUint64([]byte(currentTerm), 2); err != nil {
		t.Fatal(err)
	}
	db.err = errFull
	var wg sync.WaitGroup
	wg.Go(func() { t.Errorf("the write returned %v", s.SetUint64([]byte(currentTerm), 3)) })
	wg.Wait()
	if !errors.Is(reported, syscall.ENOSPC) {
		t.Errorf("the node ended with %v", reported)
	}
}

func TestOpenDiscardsWhatWasInterrupted(t *testing.T) {
	for term, wantEmpty := range map[uint64]bool{bootstrapTerm: true, bootstrapTerm + 1: false} {
		dir := t.TempDir()
		open := func() *Store {
			s, err := OpenStore(dir, func(err error) { t.Error(err) }, hclog.NewNullLogger())
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		s, snapshot := open(), filepath.Join(dir, "snapshots", "2-9-1.tmp")
		if err := errors.Join(s.stable.SetUint64([]byte(currentTerm), term), os.Mkdir(snapshot, 0o700), s.Close()); err != nil {
			t.Fatal(err)
		}
		s = open()
		if empty, err := s.Empty(); errors.Join(err, s.Close()) != nil || empty != wantEmpty {
			t.Errorf("with term %d and no entry, Empty returns %v, %v", term, empty, err)
		}
		if _, err := os.Stat(snapshot); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the unfinished snapshot was not removed: %v", err)
		}
	}
}
