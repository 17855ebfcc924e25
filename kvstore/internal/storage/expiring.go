package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"runtime/debug"
)

// Expiring is a key whose value expires.
type Expiring struct {
	Key []byte
	// Expires is [Value.Expires].
	Expires uint64
}

// Expiring looks at up to limit keys of a partition, starting at from, and returns those
// whose values expire. next is where to continue, or nil after the last key. It does not
// read large values.
func (s *Store) Expiring(partition uint32, from []byte, limit int) (found []Expiring, next []byte, err error) {
	if err := s.incomplete(partition); errors.Is(err, errLostWrites) {
		return nil, nil, err // an outdated value may have expired, and the current one not
	}
	r, err := s.ReadSnapshot(partition)
	if err != nil {
		return nil, nil, err
	}
	defer r.Close()
	if r.empty {
		return nil, nil, nil
	}
	defer recovered(&err, debug.SetPanicOnFault(true))
	it, err := r.iterator(nil)
	if err != nil {
		return nil, nil, err
	}
	defer it.Close()
	for it.Seek(r.generation.key(from)); it.Valid(); it.Next() {
		key := it.Item().Key()[itemPrefix:]
		if limit--; limit < 0 {
			return found, bytes.Clone(key), nil
		}
		err := it.Item().Value(func(b []byte) error {
			if !stored(b).intact() {
				return nil // the next verification reports it
			}
			if expires := binary.LittleEndian.Uint64(b[17:]); expires != 0 {
				found = append(found, Expiring{bytes.Clone(key), expires})
			}
			return nil
		})
		if err != nil {
			return nil, nil, err
		}
	}
	return found, nil, nil
}
