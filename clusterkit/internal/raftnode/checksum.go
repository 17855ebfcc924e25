package raftnode

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"runtime"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// checkedStore adds a checksum to each value that Raft keeps in raft.db: log
// entries, the term and the vote. It verifies the checksum at each read, so a
// damaged entry is neither applied nor sent to another node. Snapshots have
// checksums of their own.
type checkedStore struct {
	*raftboltdb.BoltStore
	path string
	// failed is called when a read by Raft finds damage. It must not block.
	failed func(error)
}

// verify reads everything that Raft may read. Only entries that the newest
// snapshot includes may be missing.
func (s *checkedStore) verify(snapshots raft.SnapshotStore) error {
	first, err := s.FirstIndex()
	if err != nil {
		return err
	}
	newest, err := snapshots.List()
	if err != nil {
		return err
	}
	for _, key := range []string{currentTerm, "LastVoteTerm", "LastVoteCand"} {
		_, err := s.readValue([]byte(key))
		switch absent := errors.Is(err, raftboltdb.ErrKeyNotFound); {
		case absent && key == currentTerm && (first > 0 || len(newest) > 0):
			// Raft writes its term first. With a snapshot alone, it would go on from an earlier state.
			return s.damaged("%s is missing", key)
		case err != nil && !absent:
			return err
		}
	}
	if first == 0 {
		return nil
	}
	last, err := s.LastIndex()
	if err != nil {
		return err
	}
	for i := first; i <= last; i++ {
		switch err := s.readEntry(i, new(raft.Log)); {
		case errors.Is(err, raft.ErrLogNotFound) && len(newest) > 0 && i <= newest[0].Index:
			i = newest[0].Index
		case errors.Is(err, raft.ErrLogNotFound):
			return s.damaged("log entry %d is missing", i)
		case err != nil:
			return err
		}
	}
	return nil
}

func (s *checkedStore) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

func (s *checkedStore) StoreLogs(entries []*raft.Log) error {
	sealed := make([]*raft.Log, len(entries))
	for i, entry := range entries {
		// Raft still uses its own entry.
		e := *entry
		e.Data = seal(e.Data, entryHeader(&e))
		sealed[i] = &e
	}
	return s.BoltStore.StoreLogs(sealed)
}

// GetLog ends the calling goroutine, which is one of Raft's, when the entry is
// damaged. After an error Raft would panic if it has to apply the entry.
func (s *checkedStore) GetLog(index uint64, entry *raft.Log) error {
	err := s.readEntry(index, entry)
	if errors.Is(err, fault.ErrDataDir) {
		s.failed(err)
		runtime.Goexit()
	}
	return err
}

// readEntry returns an error that matches [fault.ErrDataDir] if the entry is damaged.
func (s *checkedStore) readEntry(index uint64, entry *raft.Log) error {
	err := s.BoltStore.GetLog(index, entry)
	if errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		return err
	}
	if errors.Is(err, bolterrors.ErrInvalidMapping) {
		return fault.DataDir("%q cannot be read: %w: %s", s.path, err, checkDisk)
	}
	data, intact := unseal(entry.Data, entryHeader(entry))
	if err != nil || !intact || entry.Index != index {
		return s.damaged("log entry %d has a wrong checksum", index)
	}
	entry.Data = data
	return nil
}

func (s *checkedStore) Set(key, value []byte) error { return s.BoltStore.Set(key, seal(value, key)) }

func (s *checkedStore) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// Get returns an error for a damaged value. Raft then does not vote.
func (s *checkedStore) Get(key []byte) ([]byte, error) {
	value, err := s.readValue(key)
	if errors.Is(err, fault.ErrDataDir) {
		s.failed(err)
	}
	return value, err
}

func (s *checkedStore) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}

// readValue returns an error that matches [fault.ErrDataDir] if the value is damaged.
func (s *checkedStore) readValue(key []byte) ([]byte, error) {
	sealed, err := s.BoltStore.Get(key)
	if err != nil {
		return nil, err
	}
	value, intact := unseal(sealed, key)
	if !intact {
		return nil, s.damaged("%s has a wrong checksum", key)
	}
	return value, nil
}

func (s *checkedStore) damaged(format string, args ...any) error {
	return fault.DataDir("%q is damaged: "+format+": start the node with an empty directory and JoinAddr, and it joins the cluster again", append([]any{s.path}, args...)...)
}

// entryHeader encodes what an entry has besides its data. AppendedAt is left
// out: Raft only measures with it.
func entryHeader(entry *raft.Log) []byte {
	b := binary.BigEndian.AppendUint64(nil, entry.Index)
	b = binary.BigEndian.AppendUint64(b, entry.Term)
	return append(append(b, byte(entry.Type)), entry.Extensions...)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// seal returns the value followed by a checksum of the value and its header.
func seal(value, header []byte) []byte {
	sealed := append(make([]byte, 0, len(value)+crc32.Size), value...)
	return binary.BigEndian.AppendUint32(sealed, checksum(value, header))
}

// unseal returns the value without its checksum, and whether that is right.
func unseal(sealed, header []byte) (value []byte, intact bool) {
	n := len(sealed) - crc32.Size
	if n < 0 {
		return nil, false
	}
	value = sealed[:n:n]
	return value, checksum(value, header) == binary.BigEndian.Uint32(sealed[n:])
}

func checksum(value, header []byte) uint32 {
	return crc32.Update(crc32.Checksum(value, castagnoli), castagnoli, header)
}
