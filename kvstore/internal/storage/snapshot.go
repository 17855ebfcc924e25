package storage

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"runtime/debug"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// Item is a key and its value.
type Item = layout.Item

// ErrChunk is returned by [DecodeChunk] if the bytes are not a valid chunk.
var ErrChunk = errInvalidChunk

// DecodeChunk returns the items of a result of [Snapshot.Next]. Their keys and values point into b.
func DecodeChunk(b []byte) ([]Item, error) { return decodeChunk(b) }

// Snapshot reads all items of a partition at one point in time. Only one goroutine
// may use it. Badger keeps the data of an open Snapshot, so it should not stay open
// for hours.
type Snapshot struct {
	store      *Store
	generation layout.Generation
	checkpoint Checkpoint
	txn        *badger.Txn
	it         *badger.Iterator
	hasher     layout.Hasher
	// placeholders is set if the partition had lost values when the snapshot was taken.
	placeholders bool
	// salvages is set by [Store.Salvage].
	salvages bool
	// window has the items before it, and index is the first one that no chunk has yet.
	window *window
	index  int
	// progress is the position after the last chunk, and before the position ahead
	// of that chunk.
	progress
	before progress
	err    error
}

// progress is how far a snapshot has been read: the last key, and the sum of the
// items.
type progress struct {
	sum  Sum
	last []byte
	// partial: sum does not cover all items through last.
	partial bool
}

// Snapshot returns a snapshot of the partition after the last applied transaction.
// It returns [ErrNotFound] if the partition has no data, and [ErrCorrupt] if they
// are known to be damaged. [LostValues] are no obstacle: they become placeholders.
// The caller must close the snapshot.
func (s *Store) Snapshot(partition uint32) (_ *Snapshot, err error) {
	placeholders := s.Condition(partition) == LostValues
	if err := s.Damaged(partition); err != nil && !placeholders {
		return nil, err
	}
	return s.openSnapshot(partition, &Snapshot{store: s, placeholders: placeholders})
}

func (s *Store) openSnapshot(partition uint32, snap *Snapshot) (_ *Snapshot, err error) {
	if err := s.begin(); err != nil {
		return nil, err
	}
	taken := s.opening(snap)
	for err = ErrOutdated; errors.Is(err, ErrOutdated); {
		err = snap.take(partition)
	}
	if err != nil {
		s.hasClosed(snap)
		s.users.Done()
		return nil, err
	}
	taken()
	snap.window = s.newWindow(snap.generation, true)
	snap.it.Rewind()
	return snap, nil
}

// take begins the transaction and the iterator of the snapshot.
func (s *Snapshot) take(partition uint32) (err error) {
	era := s.store.guard.Era()
	s.txn = s.store.db.NewTransaction(false)
	s.checkpoint, err = readCheckpoint(s.txn, partition)
	s.generation = layout.Generation{Partition: partition, Number: s.checkpoint.Generation}
	s.it = s.txn.NewIterator(badger.IteratorOptions{Prefix: s.generation.AppendPrefix(nil)})
	if err = cmp.Or(s.store.guard.Check(era), err); err != nil {
		s.it.Close()
		s.txn.Discard()
	}
	return err
}

// Checkpoint returns the checkpoint of the data in the snapshot.
func (s *Snapshot) Checkpoint() Checkpoint { return s.checkpoint }

// After moves the snapshot to the first item after key, or to the beginning if key
// is nil. That costs nothing if the last chunk ended at key.
func (s *Snapshot) After(key []byte) {
	switch {
	case s.err == nil && bytes.Equal(key, s.last):
		return
	case bytes.Equal(key, s.before.last) && !s.before.partial:
		s.sum, s.partial = s.before.sum, false
	case len(key) == 0:
		s.sum, s.partial = Sum{}, false
	default:
		s.partial = true
	}
	if s.err != nil && !errors.Is(s.err, io.EOF) {
		return
	}
	s.err = nil
	s.last = bytes.Clone(key)
	s.window.clear()
	s.index = 0
	if len(key) == 0 {
		s.it.Rewind()
		return
	}
	at := s.generation.Key(key)
	if s.it.Seek(at); s.it.Valid() && bytes.Equal(s.it.Item().Key(), at) {
		s.it.Next()
	}
}

// Next appends a chunk with the next items to dst, in order of their keys. The
// chunk contains at least one item, and otherwise at most maxBytes. After an error,
// Next returns the same error again.
//
// At the end Next returns [io.EOF], if the count and the digest of the items match
// the checkpoint, and otherwise [ErrCorrupt]. It cannot check that if the caller
// has used [Snapshot.After] to skip items or to repeat more than the last chunk.
// Then the receiver of the items has to compare them.
func (s *Snapshot) Next(dst []byte, maxBytes int) (_ []byte, err error) {
	if s.err != nil {
		return dst, s.err
	}
	defer func() { s.err = s.store.notice(s.generation, err) }()
	defer recovered(&err, debug.SetPanicOnFault(true))
	s.before = progress{s.sum, bytes.Clone(s.last), s.partial}
	w := beginChunk(dst)
	if err := s.fillChunk(&w, maxBytes); err != nil {
		return dst, err
	}
	if w.Count() == 0 {
		return dst, s.end()
	}
	return w.End(), nil
}

// fillChunk adds the next items to a chunk and to the sum.
func (s *Snapshot) fillChunk(c *chunkWriter, maxBytes int) error {
	w := s.window
	for ; s.hasItem(); s.index++ {
		key := w.key(s.index)
		stored, err := w.stored(s.index)
		if err != nil && s.salvages {
			continue
		}
		if err != nil {
			return err
		}
		if c.Count() > 0 && c.Size()+len(key)+stored.Size() > maxBytes {
			return nil
		}
		value, err := w.value(s.index)
		switch {
		case err == nil:
			c.Add(key, value)
		case s.salvages && errors.Is(err, ErrCorrupt), s.placeholders && s.store.isLost(s.generation, key):
			c.AddPlaceholder(stored.PlaceholderItem(key))
		default:
			return err
		}
		s.last = append(s.last[:0], key...)
		s.sum.add(s.hasher.Hash(stored, key))
	}
	if s.salvages && c.Count() > 0 {
		return nil // the next call returns the error of the window
	}
	return w.err
}

// hasItem reports whether s.index is an item of the window. It advances the window if necessary.
func (s *Snapshot) hasItem() bool {
	if s.index == s.window.len() && s.window.err == nil && s.it.Valid() {
		s.window.advance(s.it)
		s.index = 0
	}
	return s.index < s.window.len()
}

// end returns io.EOF if the items read match the checkpoint.
func (s *Snapshot) end() error {
	if s.partial {
		return io.EOF
	}
	return cmp.Or(s.store.compare(s.generation, s.sum, s.checkpoint.Sum), io.EOF)
}

// Close releases the snapshot. A second Close has no effect.
func (s *Snapshot) Close() {
	if s.txn == nil {
		return
	}
	s.it.Close()
	s.txn.Discard()
	s.txn = nil
	s.window.close()
	s.err = ErrClosed
	s.store.hasClosed(s)
	s.store.users.Done()
}
