package protocol0

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"os"
	"runtime/debug"
	"slices"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"

	replica "github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/guard"
)

// The old store has these keys and values in Badger. Numbers in keys are big-endian.
//
//	partition (4) | generation (8) | key          format (1) | epoch, LSN, expiry (8 each) | CRC32C (4) | data
//	the same, with restBit in the generation      the rest of the data, for formatSplit
//	own | 'c' | partition (4)                     1 | generation, epoch, LSN, count, digest (8 each) | CRC32C (4)
//	own | 'g' | partition (4) | generation (8)    nothing: the generation is garbage
//	own | 'd' | partition (4)                     why the partition is damaged
//	own | 'i'                                     1 | the ID of the store
const (
	own             = "\xff\xff\xff\xff"
	restBit         = 1 << 63
	itemPrefix      = 4 + 8
	formatSplit     = 2
	valueHeader     = 1 + 3*8 + 4
	checkpointBytes = 1 + 5*8 + 4
)

var be = binary.BigEndian

// store is an old store, open for reading.
type store struct{ db *badger.DB }

// openStore opens the store in dir without changing it. Badger writes to the new directory view.
func openStore(dir, view string) (_ store, err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	if err := os.Mkdir(view, 0o700); err != nil {
		return store{}, err
	}
	db, err := guard.OpenShadow(dir, badger.DefaultOptions(view).WithMemTableSize(16<<20).WithValueLogFileSize(1<<20).
		WithCompression(options.None).WithBlockCacheSize(0).WithMetricsEnabled(false).WithLogger(nil))
	return store{db}, err
}

// partition is what the old store records about a partition.
type partition struct {
	checkpoint    storage.Checkpoint
	hasCheckpoint bool
	damage        error
}

var errNoCheckpoint = errors.New("its checkpoint is missing or damaged")

// misread are parts of the reasons for which release 0.1.0 marks healthy old data as damaged.
// The import checks the same again. Other marks stay: they may come from comparing replicas.
var misread = []string{"without its checkpoint", "not a value", "that were written"}

// partitions returns all partitions with data or damage.
func (s store) partitions(storeID string) (all map[uint32]*partition, err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	txn := s.db.NewTransaction(false)
	defer txn.Discard()
	it := txn.NewIterator(badger.IteratorOptions{})
	defer it.Close()
	all, garbage := make(map[uint32]*partition), make(map[string]bool)
	for it.Seek([]byte(own + "a")); it.Valid(); it.Next() {
		kind, name := it.Item().Key()[len(own)], it.Item().Key()[len(own)+1:]
		value, err := it.Item().ValueCopy(nil)
		switch {
		case err != nil:
			return nil, err
		case kind == 'c':
			all[be.Uint32(name)] = decodeCheckpoint(value)
		case kind == 'd':
			if p := all[be.Uint32(name)]; p != nil && !slices.ContainsFunc(misread, func(s string) bool { return bytes.Contains(value, []byte(s)) }) {
				p.damage = errors.New(string(value))
			}
		case kind == 'g':
			garbage[string(name)] = true
		case kind == 'i' && string(value) != "\x01"+storeID:
			return nil, fmt.Errorf("%w: give the node its own data", storage.ErrOtherStore)
		}
	}
	for it.Rewind(); it.Valid() && !bytes.HasPrefix(it.Item().Key(), []byte(own)); {
		key := it.Item().Key()[:itemPrefix]
		id, generation := be.Uint32(key), be.Uint64(key[4:])
		if all[id] == nil && generation&restBit == 0 && !garbage[string(key)] {
			all[id] = &partition{damage: errNoCheckpoint}
		}
		if generation&restBit == 0 {
			it.Seek(prefix(id, generation+1))
		} else {
			it.Seek(prefix(id+1, 0))
		}
	}
	return all, nil
}

func decodeCheckpoint(b []byte) *partition {
	if len(b) != checkpointBytes || crc32.Checksum(b[:checkpointBytes-4], castagnoli) != le.Uint32(b[checkpointBytes-4:]) {
		return &partition{damage: errNoCheckpoint}
	}
	return &partition{hasCheckpoint: true, checkpoint: storage.Checkpoint{
		Generation: le.Uint64(b[1:]),
		Position:   replica.Position{Epoch: le.Uint64(b[9:]), LSN: le.Uint64(b[17:])},
		Sum:        storage.Sum{Count: le.Uint64(b[25:]), Digest: le.Uint64(b[33:])},
	}}
}

func prefix(partition uint32, generation uint64) []byte {
	return be.AppendUint64(be.AppendUint32(nil, partition), generation)
}

// items returns the items of a generation in ascending order. Each is valid until the next.
// Damage is left to the checksums and the sum, which do not match then.
func (s store) items(partition uint32, generation uint64) iter.Seq2[storage.Imported, error] {
	return func(yield func(storage.Imported, error) bool) {
		txn := s.db.NewTransaction(false)
		defer txn.Discard()
		r := reader{txn: txn, it: txn.NewIterator(badger.IteratorOptions{}), items: prefix(partition, generation), rests: prefix(partition, generation|restBit)}
		defer r.it.Close()
		for {
			item, err := r.next()
			if errors.Is(err, io.EOF) || !yield(item, err) || err != nil {
				return
			}
		}
	}
}

// reader reads one generation. items and rests are the prefixes of its keys.
type reader struct {
	txn          *badger.Txn
	it           *badger.Iterator
	items, rests []byte
	// key and value are those of the last item in Badger.
	key, value []byte
}

func (r *reader) next() (item storage.Imported, err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	if r.key == nil {
		r.key = bytes.Clone(r.items)
		r.it.Seek(r.items)
	}
	for r.it.Valid() && bytes.Compare(r.it.Item().Key(), r.key) <= 0 { // damage can break the order
		r.it.Next()
	}
	if !r.it.ValidForPrefix(r.items) {
		return item, io.EOF
	}
	r.key = r.it.Item().KeyCopy(r.key)
	item.Key = r.key[itemPrefix:]
	if r.value, err = r.it.Item().ValueCopy(r.value); err != nil || len(r.value) < valueHeader {
		return item, err
	}
	if r.value[0] == formatSplit {
		if err := r.appendRest(item.Key); err != nil && !errors.Is(err, badger.ErrKeyNotFound) {
			return item, err
		}
	}
	b := r.value
	item.Value = storage.Value{Epoch: le.Uint64(b[1:]), LSN: le.Uint64(b[9:]), Expires: le.Uint64(b[17:]), Data: b[valueHeader:]}
	item.CRC = le.Uint32(b[valueHeader-4:])
	return item, nil
}

func (r *reader) appendRest(key []byte) error {
	rest, err := r.txn.Get(slices.Concat(r.rests, key))
	if err != nil {
		return err
	}
	return rest.Value(func(b []byte) error {
		r.value = append(r.value, b...)
		return nil
	})
}

// recovered turns a panic into an error, because Badger trusts its mapped tables. It restores the
// setting of [debug.SetPanicOnFault].
func recovered(err *error, panicOnFault bool) {
	debug.SetPanicOnFault(panicOnFault)
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("a table is damaged (%v): restore the data directory, or join again with an empty one", cause)
	}
}
