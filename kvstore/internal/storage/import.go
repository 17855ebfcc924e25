package storage

import (
	"iter"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// Imported is an item from a store of another format, with the checksum that it had there.
type Imported struct {
	Item
	CRC uint32
}

// spaceCheckBytes is how much an import writes between two checks of the free space.
const spaceCheckBytes = 256 << 10

// Import makes the items, in ascending order, the data of a partition. It keeps their
// checksums, and the position and sum of c. So damage neither spreads nor becomes invisible.
// Import returns the first damage that it has seen, for [Store.ImportDamage].
func (s *Store) Import(partition uint32, c Checkpoint, items iter.Seq2[Imported, error]) (damage, err error) {
	l, err := s.Load(partition, Origin{})
	if err != nil {
		return nil, err
	}
	defer l.Abort()
	var checkAt uint64
	for item, err := range items {
		if err != nil {
			return nil, err
		}
		if l.loaded.Bytes >= checkAt {
			if err := s.checkSpace(); err != nil {
				return nil, err
			}
			checkAt = l.loaded.Bytes + spaceCheckBytes
		}
		if err := l.add(&item.Item, item.CRC); err != nil {
			return nil, err
		}
		if damage == nil && item.CRC != layout.ValueCRC(partition, item.Key, item.Value) {
			damage = mismatch(l.generation, item.Key)
		}
	}
	if err := l.Flush(); err != nil {
		return nil, err
	}
	defer l.end()
	c.Generation = l.generation.Number
	if damage == nil {
		damage = s.compare(l.generation, l.loaded.Sum, c.Sum)
	}
	return damage, s.replace(partition, &c, l.load)
}

// ImportDamage marks a partition as damaged from the next [Open] on, with or without data.
func (s *Store) ImportDamage(partition uint32, cause error) error {
	return s.update(func(txn *badger.Txn) error { return txn.Set(layout.DamageKey(partition), []byte(cause.Error())) })
}
