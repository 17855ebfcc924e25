package raftnode

import (
	"bytes"
	"encoding/binary"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// boltOf returns the database of an open store.
func boltOf(s *Store) *bbolt.DB {
	return (*bbolt.DB)(reflect.ValueOf(s.bolt).Elem().FieldByName("conn").UnsafePointer())
}

// rewrite changes a stored value directly in the database.
func rewrite(t *testing.T, db *bbolt.DB, bucket string, key []byte, change func(stored []byte) []byte) {
	t.Helper()
	err := db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket([]byte(bucket))
		return b.Put(key, change(bytes.Clone(b.Get(key))))
	})
	if err != nil {
		t.Fatal(err)
	}
}

func logKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

func TestChangedBytesInTheRaftLogAreNoticed(t *testing.T) {
	var reported error
	s, err := OpenStore(t.TempDir(), func(err error) { reported = err }, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	db := boltOf(s)
	db.NoSync = true
	checked := s.stable.(watchedStable).StableStore.(*failStop).database.(*checkedStore)
	want := raft.Log{Index: 7, Term: 3, Type: raft.LogConfiguration, Data: []byte("data"), Extensions: []byte("extension"), AppendedAt: time.Now()}
	vote := []byte("LastVoteCand")
	if err := errors.Join(checked.StoreLog(&want), checked.SetUint64([]byte("LastVoteTerm"), 3), checked.Set(vote, []byte("n1"))); err != nil {
		t.Fatal(err)
	}
	read := func() (same bool, err error) {
		var got raft.Log
		err = checked.readEntry(7, &got)
		got.AppendedAt = want.AppendedAt
		return reflect.DeepEqual(got, want), err
	}
	if same, err := read(); !same || err != nil {
		t.Errorf("the entry does not come back: %v", err)
	}
	if term, err := checked.GetUint64([]byte("LastVoteTerm")); term != 3 || err != nil {
		t.Errorf("term 3 comes back as %d: %v", term, err)
	}

	var stored []byte
	rewrite(t, db, "logs", logKey(7), func(b []byte) []byte { stored = b; return b })
	noticed := 0
	for i := range stored {
		for _, flip := range []byte{1, 0x80, 0xff} {
			changed := bytes.Clone(stored)
			changed[i] ^= flip
			rewrite(t, db, "logs", logKey(7), func([]byte) []byte { return changed })
			same, err := read()
			if !same && !errors.Is(err, fault.ErrDataDir) {
				t.Errorf("byte %d was changed by %#x, and the read returns %v", i, flip, err)
			}
			if err != nil {
				noticed++
			}
		}
	}
	// The other changes are in AppendedAt, where they go undetected.
	if noticed < 3*len(stored)/2 {
		t.Errorf("%d changes of %d were noticed", noticed, 3*len(stored))
	}

	rewrite(t, db, "conf", vote, func(b []byte) []byte { b[0] ^= 1; return b })
	if got, err := checked.Get(vote); !errors.Is(err, fault.ErrDataDir) || !errors.Is(reported, fault.ErrDataDir) {
		t.Errorf("a changed vote reads as %q, %v, and %v was reported", got, err, reported)
	}
}

// A follower that was far behind has old entries, a snapshot, and newer
// entries. The gap between them is no damage.
func TestASnapshotExplainsMissingEntries(t *testing.T) {
	dir := t.TempDir()
	open := func() (*Store, error) { return OpenStore(dir, nil, hclog.NewNullLogger()) }
	s, err := open()
	if err != nil {
		t.Fatal(err)
	}
	entries := []*raft.Log{{Index: 1}, {Index: 2}, {Index: 9}, {Index: 10}}
	if err := errors.Join(s.stable.SetUint64([]byte("CurrentTerm"), 1), s.logs.StoreLogs(entries), s.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := open(); !errors.Is(err, fault.ErrDataDir) || !strings.Contains(err.Error(), "entry 3 is missing") {
		t.Errorf("without a snapshot the log opens with %v", err)
	}
	_, transport := raft.NewInmemTransport("")
	sink, err := s.snapshots.Create(raft.SnapshotVersionMax, 8, 1, raft.Configuration{}, 1, transport)
	if err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	if s, err = open(); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
