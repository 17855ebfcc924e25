package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"runtime/debug"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// Expiries calls f with each key of a partition and its [Value.Expires], in order, until f
// returns false. It begins at from, and ends before to unless that is empty. f must not keep the
// key. Expiries does not read large values.
func (s *Store) Expiries(partition uint32, from, to []byte, f func(key []byte, expires uint64) bool) (err error) {
	if err := s.incomplete(partition); errors.Is(err, errLostWrites) {
		return err // an outdated value may have expired, and the current one not
	}
	r, err := s.ReadSnapshot(partition)
	if err != nil {
		return err
	}
	defer r.Close()
	if r.empty {
		return nil
	}
	defer recovered(&err, debug.SetPanicOnFault(true))
	// An ordinary iterator would pass all deleted keys after the end, in search of the next item.
	it := r.view.txn.NewIterator(badger.IteratorOptions{Prefix: r.generation.Key(nil), AllVersions: true})
	defer it.Close()
	if err := s.checkView(r.view); err != nil {
		return err
	}
	var last []byte
	var expires uint64
	read := func(b []byte) error {
		if expires = 0; layout.Stored(b).Intact() { // the next verification reports damage
			expires = binary.LittleEndian.Uint64(b[17:])
		}
		return nil
	}
	for it.Seek(r.generation.Key(from)); it.Valid(); it.Next() {
		item := it.Item()
		key := item.Key()[layout.ItemPrefix:]
		if len(to) > 0 && bytes.Compare(key, to) >= 0 {
			return nil
		}
		if bytes.Equal(key, last) {
			continue // an older version
		}
		if last = append(last[:0], key...); item.IsDeletedOrExpired() {
			continue
		}
		if err := item.Value(read); err != nil || !f(key, expires) {
			return err
		}
	}
	return nil
}
