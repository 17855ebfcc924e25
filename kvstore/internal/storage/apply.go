package storage

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"runtime/debug"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/guard"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Write is one effect, with the position of the log entry that contains it.
type Write struct {
	Effect     effect.Effect
	Epoch, LSN uint64
}

// Batch is a sequence of committed entries of one partition.
type Batch struct {
	Partition uint32
	// Through is the position of the last entry, which may contain no write.
	Through partition.Position
	// Writes are the operations of all entries. Those on the same key are in log order,
	// and may be missing if later ones replace them.
	Writes []Write
	// Then, unless nil, receives the checkpoint that the partition has after the
	// batch. Apply sets it before it commits, so the checkpoint only counts if the
	// batch has been applied.
	Then *Checkpoint
}

// Apply writes the batches to disk, in few large transactions. When it returns,
// reads see all of them. Calls for partitions of different stripes run in parallel, see
// [Store.StripeIndex]. Apply keeps no reference to the batches.
//
// A transaction contains whole batches, with the checkpoints after them. After a crash
// or an error, some of the first batches may have been applied, as [Store.Checkpoint]
// shows. The caller must not pass those again. The first batch of a partition without
// data creates its data.
//
// Apply returns [ErrTooLarge] for a batch above [Store.Limits]. That error and
// [ErrNoSpace] leave the store usable. If a commit fails, the
// store stops with [ErrFailed]. Apply overwrites damaged data and reports the
// damage, see [Store.Damaged]. It does not notice damage to recently written keys,
// because it does not read those. It returns [ErrCorrupt] only for a partition
// whose checkpoint is lost.
func (s *Store) Apply(batches []Batch) error {
	if err := s.begin(); err != nil {
		return err
	}
	defer s.users.Done()
	for i := range batches {
		if err := layout.CheckPartition(batches[i].Partition); err != nil {
			return err
		}
		if err := s.withoutCheckpoint(batches[i].Partition); err != nil {
			return err
		}
	}
	if err := s.checkSpace(); err != nil {
		return err
	}
	for len(batches) > 0 {
		n, err := s.applySome(batches)
		if err == nil {
			batches = batches[n:]
		} else if !errors.Is(err, ErrOutdated) {
			return err
		}
	}
	return nil
}

// applySome commits the first n batches, as many as have the same stripe and fit into one transaction.
func (s *Store) applySome(batches []Batch) (n int, err error) {
	w := s.lockStripe(batches[0].Partition)
	defer w.unlock()
	p := s.newPacker(w)
	defer p.discard()
	for ; n < len(batches) && s.stripeOf(batches[n].Partition) == w; n++ {
		if added, err := p.addBatch(&batches[n]); err != nil {
			return 0, err
		} else if !added {
			break
		}
	}
	return n, p.commit()
}

// packer fills a transaction with entries of one stripe. Its user must hold the lock of that stripe.
type packer struct {
	store  *Store
	stripe *stripe
	era    guard.Era
	txn    *badger.Txn
	// bytes and count are the size of the transaction. checkpoints are the ones
	// that it will write.
	bytes       int64
	count       int
	checkpoints map[uint32]Checkpoint
	uncommitted bool
	// usage is the change in the usage of each generation.
	usage map[layout.Generation]Usages
	// added are the large values that the transaction uses, and replaced the ones
	// that it no longer uses.
	added, replaced []valuelog.Ref
	hasher          layout.Hasher
	// writer takes the values of the current run. writers are those of all runs.
	writer  *valuelog.Writer
	writers []*valuelog.Writer
	// peeked is the buffer for the key in peek.
	peeked []byte
}

func (s *Store) newPacker(w *stripe) *packer {
	return &packer{
		store:       s,
		stripe:      w,
		era:         s.guard.Era(),
		txn:         s.db.NewTransaction(true),
		checkpoints: make(map[uint32]Checkpoint),
		usage:       make(map[layout.Generation]Usages),
	}
}

// discard drops the uncommitted transaction.
func (p *packer) discard() {
	if p.uncommitted {
		p.store.recent.Clear() // recent describes the data after the dropped transaction
		p.store.unuse(p.added)
	}
	p.txn.Discard()
}

// entryOverhead is an upper bound of what Badger adds to the size of an entry's key
// and value.
const entryOverhead = 16

// Limits are the largest size and number of operations of a [Batch]. The size is the
// sum of [Limits.Cost].
type Limits struct {
	Bytes int64
	Count int

	large layout.Threshold
}

// Cost returns an upper bound of the space that an operation takes in a transaction.
func (l Limits) Cost(key, value int) int64 {
	return int64(layout.ItemPrefix + key + entryOverhead + l.large.StoredSize(value))
}

// Limits returns the limits of a batch.
func (s *Store) Limits() Limits {
	return Limits{
		Bytes: s.db.MaxBatchSize()*9/10 - checkpointCost,
		Count: int(s.db.MaxBatchCount()*9/10) - 1,
		large: s.opts.LargeValue,
	}
}

// CheckEntry returns [ErrTooLarge] if an entry with these operations does not fit into a
// [Batch], or into the engine's log. A large value takes only its location in a batch.
func (s *Store) CheckEntry(effects []effect.Effect) error {
	// The primary checks an entry before it knows its clock, so the longest one counts.
	if size := effect.Size(effect.Entry{Clock: math.MaxUint64, Effects: effects}); size > partition.MaxEntryBytes {
		return fmt.Errorf("%w: a log entry of %d bytes, the limit is %d", ErrTooLarge, size, partition.MaxEntryBytes)
	}
	limits := s.Limits()
	bytes := int64(0)
	for i := range effects {
		bytes += limits.Cost(len(effects[i].Key), len(effects[i].Value))
	}
	return s.checkSize(bytes, len(effects))
}

// checkSize returns ErrTooLarge if the size exceeds that of a batch.
func (s *Store) checkSize(bytes int64, count int) error {
	if l := s.Limits(); bytes > l.Bytes || count > l.Count {
		return fmt.Errorf("%w: %d bytes in %d keys, the limits are %d and %d", ErrTooLarge, bytes, count, l.Bytes, l.Count)
	}
	return nil
}

// checkpointCost is the size of a checkpoint in a transaction.
const checkpointCost = 4 + 1 + 4 + checkpointBytes + entryOverhead

// addBatch adds b to the transaction, if there is room.
func (p *packer) addBatch(b *Batch) (added bool, err error) {
	limits := p.store.Limits()
	bytes, count := int64(0), len(b.Writes)
	for i := range b.Writes {
		bytes += limits.Cost(len(b.Writes[i].Effect.Key), len(b.Writes[i].Effect.Value))
	}
	if err := p.store.checkSize(bytes, count); err != nil {
		return false, fmt.Errorf("partition %d: %w", b.Partition, err)
	}
	bytes, count = bytes+checkpointCost, count+1
	if len(p.checkpoints) > 0 && (p.bytes+bytes > limits.Bytes || p.count+count > limits.Count) {
		return false, nil
	}
	p.bytes, p.count = p.bytes+bytes, p.count+count
	c := p.checkpoint(b.Partition)
	g := layout.Generation{Partition: b.Partition, Number: c.Generation}
	if runBytes := p.store.loggedBytes(b.Writes); runBytes > 0 {
		p.store.newRuns.Add(1)
		if err := p.beginRun(g, runBytes); err != nil {
			return false, err
		}
	}
	p.stripe.written[b.Partition].add(b.Writes)
	bounds := p.store.boundsFor(b.Partition)
	for i := range b.Writes {
		if err := p.write(g, bounds, &c.Sum, &b.Writes[i]); err != nil {
			return false, err
		}
	}
	c.Position = b.Through
	p.checkpoints[b.Partition] = c
	if b.Then != nil {
		*b.Then = c
	}
	return true, nil
}

// loggedBytes returns how much these writes add to the value log.
func (s *Store) loggedBytes(writes []Write) (bytes int64) {
	for i := range writes {
		if e := &writes[i].Effect; s.opts.LargeValue.Large(len(e.Value)) {
			bytes += int64(len(e.Key) + len(e.Value))
		}
	}
	return bytes
}

// checkpoint returns the partition's checkpoint as the transaction sees it.
func (p *packer) checkpoint(partition uint32) Checkpoint {
	if c, ok := p.checkpoints[partition]; ok {
		return c
	}
	if c, ok := p.store.Checkpoint(partition); ok {
		return c
	}
	return Checkpoint{Generation: p.store.newGeneration()}
}

func (s *Store) newGeneration() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nextGeneration++
	return s.nextGeneration
}

// write adds w to the transaction and updates the partition's sum.
func (p *packer) write(g layout.Generation, bounds *keyBounds, sum *Sum, w *Write) (err error) {
	key := g.Key(w.Effect.Key)
	id := p.store.recent.Fingerprint(key)
	var old current
	if isNew := bounds.admit(key[layout.ItemPrefix:]); !isNew {
		old, err = p.old(g, id, w.Effect.Key)
	}
	if err != nil {
		return fmt.Errorf("key %q of partition %d: %w", w.Effect.Key, g.Partition, err)
	}
	if old.found {
		sum.remove(old.hash)
	}
	p.uncommitted = true
	var left current
	switch w.Effect.Kind {
	case effect.Set:
		b, err := p.encode(g, key, Value{Data: w.Effect.Value, Epoch: w.Epoch, LSN: w.LSN, Expires: w.Effect.Expires, Type: w.Effect.Type})
		if err != nil {
			return err
		}
		left = describe(&p.hasher, b, w.Effect.Key)
		sum.add(left.hash)
		err = p.txn.Set(key, b)
		if err != nil {
			return fmt.Errorf("storage: apply entry %d of partition %d: %w", w.LSN, g.Partition, err)
		}
	case effect.Delete:
		if !old.found {
			return nil
		}
		if err := p.txn.Delete(key); err != nil {
			return fmt.Errorf("storage: apply entry %d of partition %d: %w", w.LSN, g.Partition, err)
		}
	default:
		return fmt.Errorf("storage: unknown operation %v", w.Effect.Kind)
	}
	if old.at.Length > 0 {
		p.replaced = append(p.replaced, old.at.RefFrom(key))
	}
	counter := p.store.Counter()
	p.usage[g] = counter.Add(counter.Add(p.usage[g], 1, left.shape(w.Effect.Key)), -1, old.shape(w.Effect.Key))
	if left.found {
		p.store.recent.Put(id, left)
	} else {
		p.store.recent.Remove(id) // so that the cache grows only with the keys that exist
	}
	return nil
}

// encode returns the stored form of v. It adds a large value to the value log.
func (p *packer) encode(g layout.Generation, badgerKey []byte, v Value) (layout.Stored, error) {
	threshold := p.store.opts.LargeValue
	memory := make([]byte, 0, threshold.StoredSize(len(v.Data)))
	crc := layout.ValueCRC(g.Partition, badgerKey[layout.ItemPrefix:], v)
	b, err := threshold.AppendValue(memory, p.writer, badgerKey, v, crc)
	if err != nil {
		return nil, p.store.valueError(err)
	}
	if at := layout.Stored(b).Location(); at.Length > 0 {
		p.added = append(p.added, at.RefFrom(badgerKey))
	}
	return b, nil
}

// current describes the present item of a key, or its absence.
type current struct {
	hash  uint64
	at    valuelog.Location // of a large value
	found bool
	// expires is set if the value has an expiry, and smallBytes is the size of a small value.
	expires    bool
	smallBytes uint16
}

func describe(h *layout.Hasher, b layout.Stored, key []byte) current {
	item := current{hash: h.Hash(b, key), at: b.Location(), found: true, expires: b.WithoutData().Expires != 0}
	if item.at.Length == 0 {
		item.smallBytes = uint16(len(b) - layout.ValueHeader)
	}
	return item
}

// old returns the current item of the key, as the transaction sees it. id is the
// fingerprint of the key.
func (p *packer) old(g layout.Generation, id Fingerprint, key []byte) (current, error) {
	if item, known := p.store.recent.Get(id); known {
		return item, nil
	}
	item, err := p.read(g, key)
	if errors.Is(err, ErrCorrupt) {
		_ = p.store.notice(g, err)
		return current{found: true}, nil
	}
	return item, err
}

func (p *packer) read(g layout.Generation, key []byte) (old current, err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	item, err := p.txn.Get(g.Key(key))
	if errors.Is(err, badger.ErrKeyNotFound) {
		return current{}, nil
	}
	if err != nil {
		return current{}, err
	}
	err = item.Value(func(b []byte) error {
		if err := layout.Stored(b).Check(); err != nil {
			return err
		}
		old = describe(&p.hasher, b, key)
		return nil
	})
	return old, err
}

// commit makes the transaction durable and visible to reads. It returns [ErrOutdated] if
// what the transaction has read may be wrong.
func (p *packer) commit() error {
	if err := p.store.guard.Check(p.era); err != nil {
		return err
	}
	for partition, c := range p.checkpoints {
		if err := p.txn.Set(layout.CheckpointKey(partition), c.encode()); err != nil {
			return p.store.fail("write a checkpoint", err)
		}
	}
	if err := p.syncValues(); err != nil {
		return err
	}
	if err := p.store.guard.Write(p.txn.Commit); err != nil {
		p.added = nil // they may be in use
		return p.store.fail("commit", err)
	}
	p.uncommitted = false
	s := p.store
	s.mu.Lock()
	before := len(s.checkpoints)
	maps.Copy(s.checkpoints, p.checkpoints)
	begun := len(s.checkpoints) > before
	for g, change := range p.usage {
		s.addUsage(g, change)
	}
	s.mu.Unlock()
	s.publish(begun)
	s.unuse(p.replaced)
	return nil
}
