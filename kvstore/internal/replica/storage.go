package replica

import (
	"context"
	"errors"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// engineStorage lets the engine use the storage. It implements [engine.Storage].
type engineStorage struct {
	*storage.Store
	node *Node
}

// storageError is an error of package storage that also matches the errors of
// package engine.
type storageError struct{ error }

var sameErrors = map[error]error{
	engine.ErrNotFound: storage.ErrNotFound, engine.ErrCorrupt: storage.ErrCorrupt, engine.ErrNoSpace: storage.ErrNoSpace,
	engine.ErrTooLarge: storage.ErrTooLarge, engine.ErrFailed: storage.ErrFailed,
}

func (e storageError) Unwrap() error { return e.error }

func (e storageError) Is(target error) bool {
	same := sameErrors[target]
	return same != nil && errors.Is(e.error, same)
}

func forEngine(err error) error {
	if err == nil {
		return nil
	}
	return storageError{err}
}

func checkpointOf(c storage.Checkpoint) engine.Checkpoint {
	return engine.Checkpoint{Generation: c.Generation, Position: c.Position, Sum: engine.Sum(c.Sum)}
}

func (s engineStorage) Attach(r *engine.Replica) engine.State { return newReplica(s.node, r) }

func (s engineStorage) Checkpoints() map[uint32]engine.Checkpoint {
	all := map[uint32]engine.Checkpoint{}
	for id, c := range s.Store.Checkpoints() {
		all[id] = checkpointOf(c)
	}
	return all
}

func (s engineStorage) Checkpoint(partition uint32) (engine.Checkpoint, bool) {
	c, ok := s.Store.Checkpoint(partition)
	return checkpointOf(c), ok
}

func (s engineStorage) Footprint() (engine.Footprint, bool) {
	sizes, loading, known := s.PartitionSizes()
	if !known {
		return engine.Footprint{}, false
	}
	return engine.Footprint{Replicas: sizes, Copies: loading, Reclaimable: s.Garbage().Bytes}, true
}

func (s engineStorage) Damaged(partition uint32) error {
	return forEngine(withClientKeys(s.Store.Damaged(partition)))
}

func (s engineStorage) Verify(ctx context.Context, partition uint32) (uint64, error) {
	n, err := s.Store.Verify(ctx, partition, func() int64 { return s.node.engine.CopyLimits().BytesPerSecond })
	return n, forEngine(withClientKeys(err))
}

func (s engineStorage) Snapshot(partition uint32) (engine.Snapshot, error) {
	snap, err := s.Store.Snapshot(partition)
	if err != nil {
		return nil, forEngine(err)
	}
	return snapshot{snap}, nil
}

func (s engineStorage) DecodeChunk(b []byte) (engine.Chunk, error) {
	items, err := storage.DecodeChunk(b)
	if err == nil && len(items) == 0 {
		err = storage.ErrChunk
	}
	return chunk(items), err
}

func (s engineStorage) Load(partition uint32, o engine.Origin) (engine.Loader, error) {
	l, err := s.Store.Load(partition, storage.Origin{
		Incarnation: o.Incarnation, Node: o.Node, Store: o.Store, Pin: o.Pin,
		Base: o.Base, Sum: storage.Sum(o.Sum),
	})
	if err != nil {
		return nil, forEngine(err)
	}
	return loader{l}, nil
}

func (s engineStorage) Resume(partition uint32) (engine.Loader, error) {
	l, err := s.Store.Resume(partition)
	if err != nil {
		return nil, forEngine(err)
	}
	return loader{l}, nil
}

func (s engineStorage) Check(entry []byte) error {
	decoder := effect.NewDecoder()
	defer decoder.Close()
	decoded, err := decoder.Decode(entry)
	if err != nil {
		return err
	}
	return forEngine(s.CheckEntry(decoded.Effects))
}

// Busy is false while the engine opens, because the applier does not run yet. The overlays
// then only get entries that they had before the restart.
func (s engineStorage) Busy() bool { return s.node.engine != nil && s.node.applier.overloaded() }

type snapshot struct{ *storage.Snapshot }

func (s snapshot) Checkpoint() engine.Checkpoint { return checkpointOf(s.Snapshot.Checkpoint()) }

func (s snapshot) Next(dst []byte, maxBytes int) ([]byte, error) {
	b, err := s.Snapshot.Next(dst, maxBytes)
	return b, forEngine(err)
}

// chunk holds the items of a part of a snapshot, in the order of their keys. Its
// cursor is the last key.
type chunk []storage.Item

func (c chunk) End() []byte { return c[len(c)-1].Key }

type loader struct{ *storage.Loader }

func (l loader) Origin() engine.Origin {
	o := l.Loader.Origin()
	return engine.Origin{
		Incarnation: o.Incarnation, Node: o.Node, Store: o.Store, Pin: o.Pin,
		Base: o.Base, Sum: engine.Sum(o.Sum),
	}
}

func (l loader) Loaded() engine.Loaded {
	have := l.Loader.Loaded()
	return engine.Loaded{Items: have.Sum.Count, Bytes: have.Bytes, Cursor: have.Last}
}

func (l loader) Add(c engine.Chunk) error {
	items, _ := c.(chunk) // all chunks come from DecodeChunk
	return forEngine(l.Loader.Add(items))
}

func (l loader) Flush() error   { return forEngine(l.Loader.Flush()) }
func (l loader) Commit() error  { return forEngine(l.Loader.Commit()) }
func (l loader) Suspend() error { return forEngine(l.Loader.Suspend()) }
