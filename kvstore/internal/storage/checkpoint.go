package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"runtime/debug"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// Sum summarizes a set of items, independently of their order. Replicas that have
// applied the same entries have equal sums.
type Sum struct {
	// Count is the number of items.
	Count uint64
	// Digest is the sum of a hash of each item's key, value and version.
	Digest uint64
}

func (s *Sum) add(item uint64)    { s.Count++; s.Digest += item }
func (s *Sum) remove(item uint64) { s.Count--; s.Digest -= item }

func (s Sum) plus(t Sum) Sum  { return Sum{Count: s.Count + t.Count, Digest: s.Digest + t.Digest} }
func (s Sum) minus(t Sum) Sum { return Sum{Count: s.Count - t.Count, Digest: s.Digest - t.Digest} }

// Checkpoint describes the data of a partition: which entries they contain, and
// their sum. It is written in the same transaction as the data.
type Checkpoint struct {
	// Generation identifies the data within this store.
	Generation uint64
	// Position is the position of the last applied entry.
	partition.Position
	// Sum is the sum of all items.
	Sum Sum
}

const (
	// layoutVersion is the version of the layout in Badger. Package protocol says how to change it.
	layoutVersion   = 1
	checkpointBytes = 1 + 5*8 + 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (c Checkpoint) encode() []byte {
	b := make([]byte, 0, checkpointBytes)
	b = append(b, layoutVersion)
	for _, n := range []uint64{c.Generation, c.Epoch, c.LSN, c.Sum.Count, c.Sum.Digest} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeCheckpoint(b []byte) (Checkpoint, error) {
	if len(b) != checkpointBytes || crc32.Checksum(b[:checkpointBytes-4], castagnoli) != binary.LittleEndian.Uint32(b[checkpointBytes-4:]) {
		return Checkpoint{}, fmt.Errorf("%w: damaged checkpoint", ErrCorrupt)
	}
	if b[0] != layoutVersion {
		return Checkpoint{}, fmt.Errorf("storage: checkpoint of version %d, this program knows version %d", b[0], layoutVersion)
	}
	n := func(i int) uint64 { return binary.LittleEndian.Uint64(b[1+8*i:]) }
	return Checkpoint{Generation: n(0), Position: partition.Position{Epoch: n(1), LSN: n(2)}, Sum: Sum{n(3), n(4)}}, nil
}

// readCheckpoint returns the partition's checkpoint as txn sees it, or ErrNotFound.
func readCheckpoint(txn *badger.Txn, partition uint32) (Checkpoint, error) {
	item, err := txn.Get(layout.CheckpointKey(partition))
	if err != nil {
		return Checkpoint{}, fmt.Errorf("checkpoint of partition %d: %w", partition, translate(err))
	}
	var c Checkpoint
	err = item.Value(func(b []byte) error {
		c, err = decodeCheckpoint(b)
		return err
	})
	return c, err
}

// translate maps Badger's errors on reads to the errors of this package.
func translate(err error) error {
	if errors.Is(err, badger.ErrKeyNotFound) {
		return ErrNotFound
	}
	return err
}

// identify checks that the directory belongs to Options.StoreID. It writes the
// identity to a new directory.
func (s *Store) identify() (err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	return s.db.View(func(txn *badger.Txn) error {
		item, err := txn.Get(layout.IdentityKey())
		if errors.Is(err, badger.ErrKeyNotFound) {
			return s.update(func(*badger.Txn) error { return nil }) // every update writes the identity
		}
		if err != nil {
			return fmt.Errorf("storage: identity of %s: %w", s.opts.Dir, err)
		}
		return item.Value(func(b []byte) error {
			switch {
			case len(b) == 0 || b[0] != layoutVersion:
				return fmt.Errorf("storage: %s has a layout that this program does not know", s.opts.Dir)
			case string(b[1:]) != s.opts.StoreID:
				return fmt.Errorf("%w: %s is of store %q, not %q: give the node its own directory, or empty this one",
					ErrOtherStore, s.opts.Dir, b[1:], s.opts.StoreID)
			}
			return nil
		})
	})
}

// survey reads all checkpoints, unfinished loads, and marks of garbage and damage.
// If it finds items of any other generation, a checkpoint or a mark has been lost,
// and it reports the partition as damaged. Items from before the partition's checkpoint are
// only garbage: a damaged table can keep keys out of order, where no deletion hides them.
func (s *Store) survey() (err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	s.checkpoints = make(map[uint32]Checkpoint)
	return s.db.View(func(txn *badger.Txn) error {
		it := txn.NewIterator(badger.IteratorOptions{})
		defer it.Close()
		if err := s.surveyDamage(it); err != nil {
			return err
		}
		if err := s.surveyCheckpoints(txn, it); err != nil {
			return err
		}
		if err := s.surveyLoads(it); err != nil {
			return err
		}
		if err := s.forgetFinishedLoads(txn); err != nil {
			return err
		}
		known := make(map[layout.Generation]bool)
		for partition, c := range s.checkpoints {
			known[layout.Generation{Partition: partition, Number: c.Generation}] = true
		}
		prefix := layout.GarbagePrefix()
		for it.Seek(prefix); it.ValidForPrefix(prefix); it.Next() {
			g, _ := layout.ParseGeneration(it.Item().Key()[len(prefix):])
			if known[g] {
				continue // forgetFinishedLoads has deleted this mark
			}
			known[g] = true
			if l := s.loads[g.Partition]; l == nil || l.generation != g.Number {
				s.cleanup.toRelease = append(s.cleanup.toRelease, garbageGeneration{Generation: g})
			}
		}
		for it.Rewind(); it.Valid(); it.Seek(after(it.Item().Key())) {
			g, ok := layout.ParseGeneration(it.Item().Key())
			if !ok {
				break
			}
			switch {
			case known[g]:
			case g.Number < s.checkpoints[g.Partition].Generation:
				s.cleanup.toRelease = append(s.cleanup.toRelease, garbageGeneration{Generation: g})
			default:
				s.lose(g.Partition, fmt.Errorf("%w: there are items of partition %d without its checkpoint", ErrCorrupt, g.Partition), g.Number)
			}
			known[g] = true
		}
		for g := range known {
			s.nextGeneration = max(s.nextGeneration, g.Number)
		}
		return nil
	})
}

// forgetFinishedLoads deletes the garbage marks and load records of current generations, which would
// make the cleanup delete a live replica. The transaction that writes the first checkpoint deletes
// them too. But releases up to 0.6.0 replay stale memtables, and that can bring them back.
func (s *Store) forgetFinishedLoads(txn *badger.Txn) error {
	var records [][]byte
	for partition, c := range s.checkpoints {
		mark := layout.Generation{Partition: partition, Number: c.Generation}.Mark()
		if _, err := txn.Get(mark); err == nil {
			records = append(records, mark)
		}
		if l := s.loads[partition]; l != nil && l.generation == c.Generation {
			delete(s.loads, partition)
			records = append(records, layout.LoadKey(partition))
		}
	}
	for some := range slices.Chunk(records, collectBatch) {
		if err := s.deleteAll(some); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) surveyCheckpoints(txn *badger.Txn, it *badger.Iterator) error {
	prefix := layout.CheckpointPrefix()
	for it.Seek(prefix); it.ValidForPrefix(prefix); it.Next() {
		key := it.Item().Key()[len(prefix):]
		if len(key) != 4 {
			return fmt.Errorf("%w: checkpoint with a key of %d bytes", ErrCorrupt, len(key))
		}
		partition := binary.BigEndian.Uint32(key)
		c, err := readCheckpoint(txn, partition)
		switch {
		case errors.Is(err, ErrCorrupt):
			s.lose(partition, err)
		case err != nil:
			return fmt.Errorf("storage: %w", err)
		default:
			s.checkpoints[partition] = c
		}
	}
	return nil
}

// after returns the first possible key after all keys of the same generation.
func after(key []byte) []byte {
	number := binary.BigEndian.Uint64(key[4:])
	if number == math.MaxUint64 {
		return binary.BigEndian.AppendUint32(nil, binary.BigEndian.Uint32(key)+1)
	}
	return layout.Generation{Partition: binary.BigEndian.Uint32(key), Number: number + 1}.AppendPrefix(nil)
}
