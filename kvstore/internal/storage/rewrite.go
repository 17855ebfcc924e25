package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

const (
	// One transaction moves up to moveBytes in up to moveCount values. Other writes to the storage
	// wait meanwhile.
	moveBytes = 512 << 10
	moveCount = 1000
	// recordOverhead is the memory of a [record].
	recordOverhead = 20
)

// rewrite moves the values that are in use out of one file, in the order of their keys. That frees
// the file, separates its partitions, and merges the runs of each partition into one.
//
// A value is durable in its new place before its key points there. So after a crash, the values that
// are in use are in one file or the other, and the census finds them.
type rewrite struct {
	store *Store
	pace  *pacer
	// records are the next values to move, and keys has their Badger keys. Together they take up to
	// [Options.ReadAheadBytes]. A file with more keys becomes several runs.
	records []record
	keys    []byte
	values  *valuelog.Batch
}

// record is a value in the file. Its key is rewrite.keys[keyStart:keyEnd].
type record struct {
	at               valuelog.Location
	keyStart, keyEnd uint32
}

// movedValue is a record with its Badger key and its data.
type movedValue struct {
	key, data []byte
	from      valuelog.Location
}

func (v movedValue) generation() layout.Generation {
	g, _ := layout.ParseGeneration(v.key)
	return g
}

// rewriteFile empties a file of the value log, and removes it unless a snapshot shows it. It does
// nothing if the disk has no room for the values. A corrupt record stays, and marks its partition
// as corrupt. The file then goes when the value is repaired, or the key is written.
func (s *Store) rewriteFile(ctx context.Context, file uint32, rest restFactor) error {
	select {
	case s.rewriteLock <- struct{}{}:
		defer func() { <-s.rewriteLock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if s.values.UsedBytes(file) > s.roomForRewrite() {
		return nil
	}
	if err := s.endFile(file); err != nil {
		return err
	}
	r := &rewrite{store: s, pace: newPacer(rest), values: s.values.NewBatch()}
	err := r.run(ctx, file)
	if errors.Is(err, valuelog.ErrRemoved) {
		return nil // its last values were overwritten meanwhile
	}
	if err == nil || errors.Is(err, ErrCorrupt) {
		s.values.Kept(file)
	}
	return cmp.Or(err, s.removeUnused(ctx))
}

func (r *rewrite) run(ctx context.Context, file uint32) error {
	add := func(key []byte, at valuelog.Location) error { return r.add(ctx, key, at) }
	err := r.store.values.Records(file, add)
	if errors.Is(err, valuelog.ErrCorrupt) && !errors.Is(err, valuelog.ErrRemoved) {
		r.store.opts.Logger.Warn("a file of the value log is corrupt; searching the keys for its values", "error", err)
		r.forgetRecords()
		err = r.store.recordsByKeys(ctx, file, r.pace, add)
	}
	if err != nil {
		return err
	}
	return r.moveRecords(ctx)
}

// add collects a record, and moves the collected ones if they fill the memory.
func (r *rewrite) add(ctx context.Context, key []byte, at valuelog.Location) error {
	start := len(r.keys)
	r.keys = append(r.keys, key...)
	r.records = append(r.records, record{at: at, keyStart: uint32(start), keyEnd: uint32(len(r.keys))})
	if len(r.keys)+recordOverhead*len(r.records) >= r.store.opts.ReadAheadBytes {
		return r.moveRecords(ctx)
	}
	return r.pace.yield(ctx)
}

func (r *rewrite) forgetRecords() {
	r.records = r.records[:0]
	r.keys = r.keys[:0]
}

func (r *rewrite) key(of record) []byte { return r.keys[of.keyStart:of.keyEnd] }

// moveRecords sorts the records, moves their values, and forgets them.
func (r *rewrite) moveRecords(ctx context.Context) error {
	defer r.forgetRecords()
	slices.SortFunc(r.records, func(a, b record) int {
		r.pace.step(ctx)
		return bytes.Compare(r.key(a), r.key(b))
	})
	for rest := r.records; len(rest) > 0; {
		n := r.fillBatch(rest)
		if err := r.moveBatch(ctx, rest[:n]); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

// fillBatch puts the first n records into r.values, as many as the memory allows.
func (r *rewrite) fillBatch(records []record) (n int) {
	r.values.Reset()
	limit := min(r.store.opts.ReadAheadBytes, defaultReadAheadBytes)
	for size := 0; n < len(records) && size < limit; n++ {
		r.values.Add(records[n].at)
		size += int(records[n].at.Length) + itemOverhead
	}
	return n
}

// moveBatch moves the records that are in r.values.
func (r *rewrite) moveBatch(ctx context.Context, records []record) error {
	var values []movedValue
	size := 0
	for i, current := range records {
		key := r.key(current)
		data, err := r.values.Value(i, key)
		if errors.Is(err, valuelog.ErrCorrupt) {
			g, _ := layout.ParseGeneration(key)
			name := key[layout.ItemPrefix:]
			_ = r.store.notice(g, corruptItem(name, fmt.Errorf("%w: key %q: %w", ErrCorrupt, name, err)))
			continue
		}
		if err != nil {
			return err
		}
		values = append(values, movedValue{key: key, data: data, from: current.at})
		size += int(current.at.Length)
		if size < moveBytes && len(values) < moveCount {
			continue
		}
		if err := r.moveValues(ctx, values); err != nil {
			return err
		}
		values = nil
		size = 0
	}
	return r.moveValues(ctx, values)
}

// moveValues commits the moves of some values, and rests after each transaction.
func (r *rewrite) moveValues(ctx context.Context, values []movedValue) (err error) {
	for len(values) > 0 && err == nil {
		values, err = r.commit(values)
		err = cmp.Or(err, r.pace.yield(ctx))
	}
	return err
}

// commit writes the values that are still current to other files, and points their keys there. It
// returns the remaining values if they have another stripe, or would need more files than it can sync at once.
func (r *rewrite) commit(values []movedValue) (remaining []movedValue, err error) {
	s := r.store
	if err := s.checkSpace(); err != nil {
		return nil, err
	}
	w := s.lockStripe(values[0].generation().Partition)
	defer w.unlock()
	r.pace.restart()

	defer recovered(&err, debug.SetPanicOnFault(true))
	p := s.newPacker(w)
	defer p.discard()
	for len(values) > 0 && len(p.writers) < concurrentSyncs {
		g := values[0].generation()
		if s.stripeOf(g.Partition) != w {
			break
		}
		n := 1
		for n < len(values) && values[n].generation() == g {
			n++
		}
		if err := p.moveRun(g, values[:n]); err != nil {
			return nil, err
		}
		values = values[n:]
	}
	if !p.uncommitted {
		return values, nil
	}
	return values, p.commit()
}

// moveRun adds the moves of one generation's values to the transaction.
func (p *packer) moveRun(g layout.Generation, run []movedValue) error {
	// A stripe's lock protects only the keys of current generations.
	if c, ok := p.store.Checkpoint(g.Partition); !ok || c.Generation != g.Number {
		return nil
	}
	// Even a short run goes to the partition's own file, or it would need another rewrite.
	if err := p.beginRun(g, minOwnRunBytes); err != nil {
		return err
	}
	for _, value := range run {
		if err := p.move(value); err != nil {
			return err
		}
	}
	return nil
}

// move adds the move of a value to the transaction, unless its key has another value by now.
func (p *packer) move(v movedValue) error {
	item, err := p.txn.Get(v.key)
	if errors.Is(err, badger.ErrKeyNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	b, err := item.ValueCopy(nil)
	if err != nil {
		return err
	}
	if !layout.Stored(b).Intact() || layout.Stored(b).Location() != v.from {
		return nil
	}
	p.uncommitted = true
	at, err := p.writer.Add(v.key, v.data)
	if err != nil {
		return p.store.valueError(err)
	}
	p.added = append(p.added, at.RefFrom(v.key))
	p.replaced = append(p.replaced, v.from.RefFrom(v.key))
	b = layout.AppendLocation(b[:layout.ValueHeader], at)

	// A move must not displace the keys that clients write from the cache.
	id := p.store.recent.Fingerprint(v.key)
	if _, cached := p.store.recent.Get(id); cached {
		p.store.recent.Put(id, describe(&p.hasher, b, v.key[layout.ItemPrefix:]))
	}
	return p.txn.Set(v.key, b)
}
