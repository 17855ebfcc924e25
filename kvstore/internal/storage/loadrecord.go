package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// Origin describes the snapshot that a load copies. After a restart, it shows
// whether an unfinished load can be continued.
type Origin struct {
	// Incarnation is the assignment for which the copy is made.
	Incarnation uint64
	// Node and Store identify the source. Pin identifies the snapshot that the
	// source keeps for this load. Each is shorter than 64 KiB.
	Node, Store, Pin string
	// Base and Sum are the position and the sum of the snapshot.
	Base partition.Position
	Sum  Sum
}

// Loaded is the progress of a load.
type Loaded struct {
	// Sum is the sum of the loaded items, and Bytes the size of their keys and
	// values.
	Sum   Sum
	Bytes uint64
	// Last is the greatest loaded key, or nil if there is none.
	Last []byte
}

// loadRecord is the state of an unfinished load on disk. It is written in the same
// transaction as the items that it counts.
type loadRecord struct {
	generation uint64
	origin     Origin
	loaded     Loaded
}

// loadRecordVersion is the version of the encoding. Package protocol says how to change it.
const loadRecordVersion = 1

// encode returns the record in this format:
//
//	version (1) | 9 numbers (8 each) | node | store | pin | last key | CRC32C (4)
//
// A string is encoded as its length (2) and its bytes.
func (r *loadRecord) encode() []byte {
	o, l := &r.origin, &r.loaded
	b := []byte{loadRecordVersion}
	for _, n := range []uint64{
		r.generation, o.Incarnation, o.Base.Epoch, o.Base.LSN, o.Sum.Count, o.Sum.Digest,
		l.Sum.Count, l.Sum.Digest, l.Bytes,
	} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	for _, s := range []string{o.Node, o.Store, o.Pin, string(l.Last)} {
		b = binary.LittleEndian.AppendUint16(b, uint16(len(s)))
		b = append(b, s...)
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeLoadRecord is the inverse of encode. For invalid bytes it returns an error
// that wraps ErrCorrupt.
func decodeLoadRecord(b []byte) (r loadRecord, err error) {
	const numbers = 9
	if len(b) < 1+8*numbers+4*2+4 || b[0] != loadRecordVersion {
		return r, fmt.Errorf("%w: not a load record", ErrCorrupt)
	}
	rest := b[:len(b)-4]
	if crc32.Checksum(rest, castagnoli) != binary.LittleEndian.Uint32(b[len(rest):]) {
		return r, fmt.Errorf("%w: damaged load record", ErrCorrupt)
	}
	rest = rest[1:]
	for _, n := range []*uint64{
		&r.generation, &r.origin.Incarnation, &r.origin.Base.Epoch, &r.origin.Base.LSN, &r.origin.Sum.Count, &r.origin.Sum.Digest,
		&r.loaded.Sum.Count, &r.loaded.Sum.Digest, &r.loaded.Bytes,
	} {
		*n, rest = binary.LittleEndian.Uint64(rest), rest[8:]
	}
	var last string
	for _, s := range []*string{&r.origin.Node, &r.origin.Store, &r.origin.Pin, &last} {
		if len(rest) < 2 || len(rest)-2 < int(binary.LittleEndian.Uint16(rest)) {
			return loadRecord{}, fmt.Errorf("%w: load record ends early", ErrCorrupt)
		}
		end := 2 + int(binary.LittleEndian.Uint16(rest))
		*s, rest = string(rest[2:end]), rest[end:]
	}
	if len(rest) > 0 {
		return loadRecord{}, fmt.Errorf("%w: bytes behind a load record", ErrCorrupt)
	}
	if last != "" {
		r.loaded.Last = []byte(last)
	}
	return r, nil
}

// load is an unfinished load of a partition.
type load struct {
	// loadRecord is the state at the last suspension, or at the start of the
	// process.
	loadRecord
	// active: a Loader is using the load. unwanted: that Loader must abort it.
	active, unwanted bool
}

// surveyLoads reads the records of unfinished loads. If a record cannot be read,
// its load is deleted, because its data are marked as garbage.
func (s *Store) surveyLoads(it *badger.Iterator) error {
	prefix := layout.LoadPrefix()
	for it.Seek(prefix); it.ValidForPrefix(prefix); it.Next() {
		key := it.Item().Key()[len(prefix):]
		if len(key) != 4 {
			return fmt.Errorf("%w: load record with a key of %d bytes", ErrCorrupt, len(key))
		}
		partition := binary.BigEndian.Uint32(key)
		err := it.Item().Value(func(b []byte) error {
			r, err := decodeLoadRecord(b)
			if err == nil {
				s.loads[partition] = &load{loadRecord: r}
			}
			return err
		})
		if err != nil && !errors.Is(err, ErrCorrupt) {
			return err
		}
	}
	return nil
}

// claim reserves the unfinished load of a partition for the caller. It returns nil
// if there is no load, and ErrLoading if another caller has reserved it.
func (s *Store) claim(partition uint32) (*load, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.loads[partition]
	if l == nil {
		return nil, nil
	}
	if l.active {
		return nil, fmt.Errorf("partition %d: %w", partition, ErrLoading)
	}
	l.active = true
	return l, nil
}

// DiscardLoad discards the unfinished load of a partition. If a Loader is active,
// it has to abort the load. DiscardLoad has no effect if there is no load.
func (s *Store) DiscardLoad(partition uint32) error {
	if err := s.begin(); err != nil {
		return err
	}
	defer s.users.Done()
	return s.discardLoad(partition)
}

func (s *Store) discardLoad(partition uint32) error {
	l, err := s.claim(partition)
	if errors.Is(err, ErrLoading) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if l := s.loads[partition]; l != nil {
			l.unwanted = true
		}
		return nil
	}
	if l == nil {
		return err
	}
	return s.forgetLoad(partition, l)
}

// forgetLoad deletes the record of a load that the caller has claimed. Its items
// become garbage.
func (s *Store) forgetLoad(partition uint32, l *load) error {
	err := s.update(func(txn *badger.Txn) error { return txn.Delete(layout.LoadKey(partition)) })
	if err != nil {
		return s.fail("forget a load", err)
	}
	s.mu.Lock()
	if s.loads[partition] == l {
		delete(s.loads, partition)
	}
	s.mu.Unlock()
	s.discard(layout.Generation{Partition: partition, Number: l.generation}, int64(l.loaded.Bytes))
	return nil
}
