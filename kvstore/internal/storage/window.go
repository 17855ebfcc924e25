package storage

import (
	"bytes"
	"fmt"
	"runtime/debug"
	"sort"
	"sync"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

const (
	// firstWindowBytes is small, because many readers want only a few keys. Each further window costs a
	// seek, which takes as long as reading about twenty keys.
	firstWindowBytes = 8 << 10
	// baseWindowBytes is the size that every window may have without the [readAheadBudget].
	baseWindowBytes = 128 << 10
	// defaultReadAheadBytes is the default of the largest size.
	defaultReadAheadBytes = 16 << 20
	// windowBytesPerRead is how large a window of a bulk reader becomes for each read that it needs.
	windowBytesPerRead = 96 << 10
	// itemOverhead is the memory that a window and its batch need to describe an item.
	itemOverhead = 48
)

// window holds consecutive items of a generation, and reads their values in blocks. Copies, scans,
// backups and verification all read through it.
//
// The value log has a partition's values in sorted runs, one for each stored batch. So the keys of a
// window have their values in one piece of each run, and a window takes one read for each run. For
// example, with 100 runs, a window of 10 MiB takes 10 reads for each MiB.
//
// Only one goroutine may use a window at a time.
type window struct {
	store      *Store
	generation layout.Generation
	// bulk is set if the reader will read on to the end. Only then does the window grow beyond
	// baseWindowBytes.
	bulk bool
	// size limits the memory of the items. reserved is the part that comes from the budget.
	size, reserved int
	// step is called after each key that the window takes. Background work rests there.
	step func()

	// entries has the Badger key and the stored form of each item.
	entries []byte
	items   []windowItem
	// values has a record for each item, with the same index.
	values *valuelog.Batch
	// next is the key after the last item, or nil at the end. If err is set, a corrupt table
	// hides that key.
	next []byte
	err  error
}

// windowItem has the offsets of an item in window.entries.
type windowItem struct{ start, keyEnd, end uint32 }

// newWindow returns an empty window. The caller must close it.
func (s *Store) newWindow(g layout.Generation, bulk bool) *window {
	return &window{store: s, generation: g, bulk: bulk, step: func() {}, values: s.values.NewBatch()}
}

// close returns the window's memory to the budget.
func (w *window) close() {
	w.store.readAhead.release(w.reserved)
	w.reserved = 0
}

// advance replaces the items by those at the iterator, which it moves behind them.
func (w *window) advance(it *badger.Iterator) {
	w.grow()
	w.fill(it)
}

// slide moves the window over a whole partition, and calls visit at each position. It holds no
// snapshot during visit, so a slow reader keeps no overwritten data on disk.
func (w *window) slide(partition uint32, visit func() error) error {
	s := w.store
	for from := []byte{}; from != nil; from = w.next {
		err := s.withSnapshot(partition, func(r *ReadSnapshot) error {
			w.generation = r.generation
			return s.notice(r.generation, r.advance(w, nil, from))
		})
		if err != nil {
			return err
		}
		if err := visit(); err != nil {
			return err
		}
		if w.err != nil {
			return s.notice(w.generation, w.err)
		}
	}
	return nil
}

// grow chooses the size for the next items from what the present ones cost.
func (w *window) grow() {
	if w.size < baseWindowBytes {
		w.size = min(max(2*w.size, firstWindowBytes), baseWindowBytes)
	}
	if !w.bulk || len(w.items) == 0 {
		return
	}
	cost, _ := w.values.Costs()
	wanted := min(cost.Reads*windowBytesPerRead, w.store.opts.ReadAheadBytes)
	w.reserved = w.store.readAhead.raise(w.reserved, wanted)
	w.size = max(w.reserved, baseWindowBytes)
}

// clear removes all items.
func (w *window) clear() {
	w.entries = w.entries[:0]
	w.items = w.items[:0]
	w.values.Reset()
	w.next = nil
	w.err = nil
}

// fill is advance without a change of the size.
func (w *window) fill(it *badger.Iterator) {
	w.clear()
	defer recovered(&w.err, debug.SetPanicOnFault(true))
	for size := 0; it.Valid() && w.err == nil; it.Next() {
		entry := it.Item()
		if size >= w.size {
			w.next = bytes.Clone(entry.Key()[layout.ItemPrefix:])
			return
		}
		w.err = entry.Value(func(stored []byte) error {
			size += w.add(entry.Key(), stored)
			return nil
		})
		w.step()
	}
}

// add appends an item, and returns the memory that it will take.
func (w *window) add(key []byte, stored layout.Stored) (size int) {
	item := windowItem{start: uint32(len(w.entries))}
	w.entries = append(w.entries, key...)
	item.keyEnd = uint32(len(w.entries))
	w.entries = append(w.entries, stored...)
	item.end = uint32(len(w.entries))
	w.items = append(w.items, item)

	var at valuelog.Location
	if stored.Intact() {
		at = stored.Location()
	}
	w.values.Add(at)
	size = len(key) + len(stored) + itemOverhead
	if at.Buffered() {
		size += int(at.Length)
	}
	return size
}

func (w *window) len() int { return len(w.items) }

func (w *window) badgerKey(i int) []byte { return w.entries[w.items[i].start:w.items[i].keyEnd] }

func (w *window) key(i int) []byte { return w.badgerKey(i)[layout.ItemPrefix:] }

// find returns the index of the item with this key.
func (w *window) find(key []byte) (i int, found bool) {
	return sort.Find(w.len(), func(i int) int { return bytes.Compare(key, w.key(i)) })
}

// stored returns the stored form of an item, or [ErrCorrupt] if that is malformed.
func (w *window) stored(i int) (layout.Stored, error) {
	stored := layout.Stored(w.entries[w.items[i].keyEnd:w.items[i].end])
	if err := stored.Check(); err != nil {
		return nil, fmt.Errorf("key %q of partition %d: %w", w.key(i), w.generation.Partition, err)
	}
	return stored, nil
}

// value returns the verified value of an item. Its data are valid until the window advances.
func (w *window) value(i int) (Value, error) {
	stored, err := w.stored(i)
	if err != nil {
		return Value{}, err
	}
	return verified(w.generation, w.key(i), stored, func() ([]byte, error) {
		return w.values.Value(i, w.badgerKey(i))
	})
}

// item returns an item that the caller may keep, as [ReadSnapshot.Items] describes it. The item has
// its key even after an error.
func (w *window) item(i, maxValue int) (Item, error) {
	item := Item{Key: bytes.Clone(w.key(i))}
	stored, err := w.stored(i)
	if err != nil {
		return item, err
	}
	item.Value = stored.WithoutData()
	if maxValue == KeysOnly {
		return item, nil
	}
	at := stored.Location()
	if size := at.ValueBytes(len(w.badgerKey(i))); size >= valuelog.MinValue && size > maxValue {
		item.Unread = size
		return item, nil
	}
	item.Value, err = w.value(i)
	if at.Length == 0 || at.Buffered() {
		item.Data = bytes.Clone(item.Data)
	}
	return item, err
}

// readAheadWindows is the size of the [readAheadBudget], as a multiple of [Options.ReadAheadBytes].
const readAheadWindows = 3

// readAheadBudget limits the memory of all windows together. No reader waits for it: one that gets
// less memory only needs more reads.
type readAheadBudget struct {
	mu   sync.Mutex
	free int
}

// raise enlarges a reservation towards the wanted size, and returns its new size. It leaves at least as
// much to later readers.
func (b *readAheadBudget) raise(reserved, wanted int) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	available := b.free + reserved
	reserved = max(reserved, min(wanted, available/2))
	b.free = available - reserved
	return reserved
}

func (b *readAheadBudget) release(reserved int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.free += reserved
}
