package storage

import (
	"bytes"
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/dgraph-io/badger/v4"
)

// If damage hides an entry of a table, Badger returns the entry before it from another table. The
// count of the keys then still matches, and only the digest differs. A flipped bit in the header of
// one value has the same signs, but leaves all other keys usable. This file tells the two apart.

// judgeDigest returns the damage of a generation whose count matches, and whose digest does not.
func (s *Store) judgeDigest(it *badger.Iterator, g generation, found, written Sum) error {
	damage := s.compare(g, found, written)
	// A write to the damaged key leaves the digest wrong, so the milder verdict of an earlier
	// process stays. Only its text is on disk.
	earlier := s.Damaged(g.partition)
	if earlier != nil && strings.Contains(earlier.Error(), errIncomplete.Error()+":") {
		return damage
	}
	explained, err := g.flippedBitExplains(it, written.Digest-found.Digest)
	if explained && err == nil {
		return damage
	}
	return fmt.Errorf("%w: the digest of partition %d differs: its data must be copied again", errLostWrites, g.partition)
}

// flippedBitExplains reports whether the digest lacks this difference because of one bit in the
// header of a small value.
func (g generation) flippedBitExplains(it *badger.Iterator, difference uint64) (explained bool, err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	prefix := g.appendPrefix(nil)
	for it.Seek(prefix); it.ValidForPrefix(prefix) && !explained && err == nil; it.Next() {
		key := it.Item().Key()[itemPrefix:]
		err = it.Item().Value(func(b []byte) error {
			explained = g.failsChecksum(key, b) && flipChangesHashBy(key, b, difference)
			return nil
		})
	}
	return explained, err
}

// failsChecksum reports whether a value is damaged, as far as that shows without the value log.
func (g generation) failsChecksum(key []byte, b stored) bool {
	if !b.intact() {
		return true
	}
	v := b.withoutData()
	v.Data = b[valueHeader:]
	return b[0] == formatSmall && valueCRC(g.partition, key, v) != b.crc()
}

func flipChangesHashBy(key []byte, b stored, difference uint64) bool {
	if len(b) < valueHeader {
		return false
	}
	var h hasher
	var counted uint64 // the census adds nothing for what is no value
	if b.intact() {
		counted = h.hash(b, key)
	}
	header := bytes.Clone(b[:valueHeader])
	for bit := range 8 * valueHeader {
		header[bit/8] ^= 1 << (bit % 8)
		if h.hash(header, key)-counted == difference {
			return true
		}
		header[bit/8] = b[bit/8]
	}
	return false
}
