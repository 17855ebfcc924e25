package storage

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

var (
	// ErrOrder is returned by [Loader.Add] if the keys are not in ascending order.
	ErrOrder = errors.New("storage: items out of order")
	// ErrLoading is returned while another [Loader] of the partition is active.
	ErrLoading = errors.New("storage: the partition is being loaded already")
	// ErrUnwanted is returned by a [Loader] after its partition was dropped or its
	// load discarded. The caller must abort the load.
	ErrUnwanted = errors.New("storage: the load is not wanted any more")
)

// Loader writes a new copy of a partition's data, which becomes visible when it is
// committed. The items are written together with a record of the progress, so that
// [Store.Resume] can continue after a crash.
//
// Only one goroutine may use a Loader, and a partition can have only one at a time.
// Other methods of the store may be called meanwhile.
type Loader struct {
	store      *Store
	generation layout.Generation
	load       *load
	loaded     Loaded
	// usage is that of the items which the store has not counted yet.
	usage  Usages
	hasher layout.Hasher
	ended  bool
	// hasPlaceholders is set if the new data lack values, and so need a repair.
	hasPlaceholders bool

	// The uncommitted transaction, its size, and the memory of its keys and values.
	txn         *badger.Txn
	size, count int64
	memory      []byte
	// Large values go to the value log. added are those of the transaction.
	writer *valuelog.Writer
	added  []valuelog.Ref

	// A few transactions are committed while the next one is filled. Badger writes
	// them in order. free has the buffers of finished transactions.
	inflight chan struct{}
	free     chan []byte
	failed   atomic.Pointer[error]
}

// commitsInflight is the maximum number of transactions of a load that are being
// committed while the next one is filled.
const commitsInflight = 2

// A transaction of a load ends at loadCount items, or at loadBytes of keys and values. Its fsync is
// then short, and so is the wait of other writes.
const (
	loadCount = 2048
	loadBytes = 768 << 10
)

// Load starts a new copy of the partition's data. It discards an unfinished load of
// the partition; to continue that, use [Store.Resume]. The new data are marked as
// garbage on disk until they are committed. The caller must end the load with
// Commit, Suspend or Abort.
func (s *Store) Load(partition uint32, o Origin) (*Loader, error) {
	if err := layout.CheckPartition(partition); err != nil {
		return nil, err
	}
	if err := s.begin(); err != nil {
		return nil, err
	}
	l, err := s.beginLoad(partition, o)
	if err != nil {
		s.users.Done()
		return nil, err
	}
	return s.newLoader(partition, l), nil
}

func (s *Store) beginLoad(partition uint32, o Origin) (*load, error) {
	before, err := s.claim(partition)
	if err != nil {
		return nil, err
	}
	if before != nil {
		if err := s.forgetLoad(partition, before); err != nil {
			return nil, err
		}
	}
	l := &load{loadRecord: loadRecord{generation: s.newGeneration(), origin: o}, active: true}
	s.mu.Lock()
	if s.loads[partition] != nil {
		s.mu.Unlock()
		return nil, fmt.Errorf("partition %d: %w", partition, ErrLoading)
	}
	s.loads[partition] = l
	s.mu.Unlock()
	err = s.update(func(txn *badger.Txn) error {
		if err := txn.Set(layout.LoadKey(partition), l.encode()); err != nil {
			return err
		}
		return txn.Set(layout.Generation{Partition: partition, Number: l.generation}.Mark(), nil)
	})
	if err != nil {
		return nil, s.fail("begin a load", err)
	}
	return l, nil
}

// Resume continues the unfinished load of a partition, or returns [ErrNotFound] if
// there is none. The caller must end it as described for [Store.Load].
func (s *Store) Resume(partition uint32) (*Loader, error) {
	if err := s.begin(); err != nil {
		return nil, err
	}
	l, err := s.claim(partition)
	if err == nil && l == nil {
		err = fmt.Errorf("%w: no unfinished load of partition %d", ErrNotFound, partition)
	}
	if err != nil {
		s.users.Done()
		return nil, err
	}
	loader := s.newLoader(partition, l)
	loader.findPlaceholders()
	return loader, nil
}

func (s *Store) newLoader(partition uint32, l *load) *Loader {
	loaded := l.loaded
	loaded.Last = bytes.Clone(loaded.Last)
	return &Loader{
		store: s, generation: layout.Generation{Partition: partition, Number: l.generation}, load: l, loaded: loaded,
		writer: s.values.NewWriter(), inflight: make(chan struct{}, commitsInflight), free: make(chan []byte, commitsInflight+1),
	}
}

// Origin returns the description of the snapshot that is being loaded.
func (l *Loader) Origin() Origin { return l.load.origin }

// Loaded returns the progress of the load, including what earlier loaders have
// added. When all items are loaded, its sum must equal the sum of the origin. Last
// is valid until the next call of Add.
func (l *Loader) Loaded() Loaded { return l.loaded }

// Add adds items, in ascending order of their keys across all calls. It keeps no
// reference to them. The items are durable after [Loader.Flush]; before that, Add
// commits them whenever a transaction is full.
//
// After [ErrNoSpace], no items were added and the call can be repeated. After any
// other error the load must be aborted.
func (l *Loader) Add(items []Item) error {
	s := l.store
	if err := l.check(); err != nil {
		return err
	}
	if err := s.checkSpace(); err != nil {
		return err
	}
	for i := range items {
		item := &items[i]
		if item.Placeholder != nil {
			var err error
			if item, err = l.fillPlaceholder(item); err != nil {
				return err
			}
		}
		if err := l.add(item, item.CRC(l.generation.Partition)); err != nil {
			return err
		}
	}
	return nil
}

// add adds one item with the given checksum.
func (l *Loader) add(item *Item, crc uint32) error {
	s := l.store
	if len(item.Key) == 0 || bytes.Compare(item.Key, l.loaded.Last) <= 0 {
		return fmt.Errorf("%w: key %q after %q", ErrOrder, item.Key, l.loaded.Last)
	}
	cost := int64(layout.ItemPrefix + 2*len(item.Key) + entryOverhead + s.opts.LargeValue.StoredSize(item.DataBytes()))
	limit := s.db.MaxBatchSize()*9/10 - loadRecordCost
	if cost >= limit {
		return fmt.Errorf("%w: key %q with %d bytes, the limit is %d: raise Options.MemTableBytes",
			ErrTooLarge, item.Key, cost, limit)
	}
	size := cost + int64(len(item.Data))
	full := l.size+size > min(loadBytes, limit) || l.count >= min(loadCount, s.db.MaxBatchCount()*9/10)
	if l.count > 0 && full {
		if err := l.commit(); err != nil {
			return err
		}
	}
	if err := l.set(item, crc); err != nil {
		return fmt.Errorf("storage: load key %q: %w", item.Key, err)
	}
	l.size, l.count = l.size+size, l.count+1
	l.usage = s.Counter().Add(l.usage, 1, Shape{Key: item.Key, ValueBytes: item.DataBytes(), Exists: true, Expires: item.Expires != 0})
	l.loaded.Bytes += uint64(len(item.Key) + len(item.Data))
	l.loaded.Last = append(l.loaded.Last[:0], item.Key...)
	return nil
}

// loadRecordCost is an upper bound of the record's size in a transaction. The
// record contains names of the source and a key.
const loadRecordCost = 16 << 10

// check returns an error if the loader accepts no more items.
func (l *Loader) check() error {
	if l.ended {
		return ErrClosed
	}
	if err := l.failed.Load(); err != nil {
		return *err
	}
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	if l.load.unwanted {
		return ErrUnwanted
	}
	return nil
}

// set adds the item to the transaction. The keys and values are in a buffer that is
// reused after the commit.
func (l *Loader) set(item *Item, crc uint32) error {
	if l.txn == nil {
		l.txn = l.store.db.NewTransaction(true)
		select {
		case l.memory = <-l.free:
		default:
			l.memory = make([]byte, 0, loadBytes/4)
		}
	}
	start := len(l.memory)
	l.memory = append(l.generation.AppendPrefix(l.memory), item.Key...)
	key := slices.Clip(l.memory[start:])
	memory, err := l.appendValue(key, item, crc)
	if err != nil {
		return l.lose(err)
	}
	value := layout.Stored(slices.Clip(memory[len(l.memory):]))
	if at := value.Location(); at.Length > 0 {
		l.added = append(l.added, at.RefFrom(key))
	}
	l.memory = memory
	l.loaded.Sum.add(l.hasher.Hash(value, item.Key))
	return l.txn.Set(key, value)
}

// appendValue returns l.memory with the stored form of the item appended.
func (l *Loader) appendValue(badgerKey []byte, item *Item, crc uint32) ([]byte, error) {
	if item.Placeholder != nil {
		return layout.AppendPlaceholder(l.memory, *item), nil
	}
	return l.store.opts.LargeValue.AppendValue(l.memory, l.writer, badgerKey, item.Value, crc)
}

// commit starts to commit the transaction, together with the record of the
// progress. It waits only while too many earlier transactions are still being
// committed.
func (l *Loader) commit() error {
	if l.txn == nil {
		return nil
	}
	if err := l.writer.Flush(); err != nil {
		return l.lose(err)
	}
	s, txn, memory := l.store, l.txn, l.memory
	l.txn, l.memory, l.size, l.count, l.added = nil, nil, 0, 0, nil
	record := l.load.loadRecord
	record.loaded = l.loaded
	if err := txn.Set(layout.LoadKey(l.generation.Partition), record.encode()); err != nil {
		txn.Discard()
		return s.fail("load", err)
	}
	l.inflight <- struct{}{}
	committed := func(err error) {
		if err != nil {
			err = s.fail("load", err)
			l.failed.Store(&err)
		}
		l.free <- memory[:0]
		<-l.inflight
	}
	if err := s.guard.Write(func() error { txn.CommitWith(committed); return nil }); err != nil {
		txn.Discard()
		committed(err)
	}
	if err := l.failed.Load(); err != nil {
		return *err
	}
	return nil
}

// lose ends the load after the value log could not be written, because items that were
// counted are missing.
func (l *Loader) lose(cause error) error {
	err := fmt.Errorf("storage: the load has lost values: %w", cause)
	l.failed.Store(&err)
	return err
}

// Flush waits until all added items are durable.
func (l *Loader) Flush() error {
	if err := l.check(); err != nil {
		return err
	}
	return l.flush()
}

func (l *Loader) flush() error {
	err := l.commit()
	l.settle()
	if failed := l.failed.Load(); failed != nil {
		return *failed
	}
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	l.store.addUsage(l.generation, l.usage)
	l.usage = nil
	return err
}

// settle waits until all started commits have finished.
func (l *Loader) settle() {
	for range commitsInflight {
		l.inflight <- struct{}{}
	}
	for range commitsInflight {
		<-l.inflight
	}
}

// Commit replaces the partition's data with the loaded items, in one transaction.
// The checkpoint then has the position of the origin. The old data become garbage.
//
// If the sum of the items differs from the sum of the origin, the copy or its
// source is damaged. Commit then aborts the load and returns [ErrCorrupt].
func (l *Loader) Commit() error {
	err := l.Flush()
	if want, got := l.load.origin.Sum, l.loaded.Sum; err == nil && want != got {
		err = fmt.Errorf("%w: the copy of partition %d has %d items with digest %x, its source %d with %x",
			ErrCorrupt, l.generation.Partition, got.Count, got.Digest, want.Count, want.Digest)
	}
	if err != nil {
		l.Abort()
		return err
	}
	defer l.end()
	err = l.store.replace(l.generation.Partition, &Checkpoint{l.generation.Number, l.load.origin.Base, l.loaded.Sum}, l.load)
	if err == nil && l.hasPlaceholders {
		_ = l.store.notice(l.generation, errPlaceholders) // it returns its argument
	}
	return err
}

// Suspend makes the added items durable and ends this loader, so that
// [Store.Resume] can continue. It has no effect after Commit, Abort or another
// Suspend.
func (l *Loader) Suspend() error {
	if l.ended {
		return nil
	}
	if err := l.Flush(); err != nil {
		l.Abort()
		return err
	}
	s := l.store
	s.mu.Lock()
	l.load.loaded = l.loaded
	l.load.active = l.load.unwanted
	s.mu.Unlock()
	if l.load.active {
		l.Abort()
		return ErrUnwanted
	}
	l.end()
	return nil
}

// end ends the Loader after a successful Flush.
func (l *Loader) end() {
	_ = l.writer.Close() // nothing is left to write
	l.ended = true
	l.store.users.Done()
}

// Abort ends the load. Its items become garbage. It has no effect after Commit,
// Suspend or another Abort.
func (l *Loader) Abort() {
	if l.ended {
		return
	}
	l.ended = true
	if l.txn != nil {
		l.txn.Discard()
		l.store.unuse(l.added)
	}
	_ = l.writer.Close() // the values are not used
	l.settle()
	_ = l.store.forgetLoad(l.generation.Partition, l.load) // the store itself reports its failure
	l.store.users.Done()
}
