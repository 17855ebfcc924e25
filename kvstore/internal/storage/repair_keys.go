package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// keyRepair repairs a generation whose keys do not match its checkpoint: keys are missing, outdated
// or garbled. It compares a snapshot with the keys of each source, and changes nothing until it has
// a proof: see "Restoring keys" in DESIGN.md.
type keyRepair struct {
	*repair
	snapshot   *ReadSnapshot
	checkpoint Checkpoint
	// deficit is the sum of the checkpoint minus that of the keys. Writes change both sums alike.
	deficit Sum
	// miscounted is the usage of the keys minus the usage that the store has recorded.
	miscounted Usages
	// written has the keys that were written after the snapshot. They need no repair.
	written writtenKeys
	// corrected has the keys that the repair has changed.
	corrected [][]byte
}

// writtenKeys is a set of hashes of keys. Its user holds the lock of the partition's stripe.
type writtenKeys map[uint64]struct{}

// add does nothing if w is nil.
func (w writtenKeys) add(writes []Write) {
	if w == nil {
		return
	}
	for i := range writes {
		w[xxhash.Sum64(writes[i].Effect.Key)] = struct{}{}
	}
}

func (w writtenKeys) has(key []byte) bool {
	_, ok := w[xxhash.Sum64(key)]
	return ok
}

// keyStrategy corrects keys, and reports whether they can be trusted afterwards.
type keyStrategy func(*keyRepair, context.Context) (restored bool, err error)

// restoreKeys reports whether the generation lacked keys, and matches its checkpoint now.
func (r *repair) restoreKeys(ctx context.Context, restore keyStrategy) (restored bool, err error) {
	if !r.store.MayLackKeys(r.generation.Partition) {
		return false, nil
	}
	k := &keyRepair{repair: r, written: writtenKeys{}}
	if err := k.begin(); err != nil {
		return false, err
	}
	defer k.end()
	if err := k.measure(ctx); err != nil {
		return false, err
	}
	if restored, err := restore(k, ctx); err != nil || !restored {
		return false, err
	}
	return true, k.trustKeys(ctx)
}

func (k *keyRepair) restoreProven(ctx context.Context) (restored bool, err error) {
	corrections, proven := k.findCorrections(ctx)
	if !proven {
		return false, ctx.Err()
	}
	return true, k.apply(ctx, corrections)
}

// errFutureVersion prevents a repair in place. Badger hides an entry whose version has become too
// high, but the entry would later replace the repaired one.
var errFutureVersion = fmt.Errorf("%w: a table has a version that was never written", ErrCorrupt)

// begin takes the snapshot, and starts to record later writes.
func (k *keyRepair) begin() (err error) {
	s := k.store
	if s.hasFutureVersion() {
		return errFutureVersion
	}
	w := s.lockStripe(k.generation.Partition)
	defer w.unlock()
	k.checkpoint, _ = s.Checkpoint(k.generation.Partition)
	if k.checkpoint.Generation != k.generation.Number {
		return errReplaced
	}
	k.snapshot, err = s.ReadSnapshot(k.generation.Partition)
	if err != nil {
		return err
	}
	s.recent.Clear() // it may describe a lost item, whose replacement would change the deficit
	w.written[k.generation.Partition] = k.written
	recorded, _, _ := s.Usage(k.generation.Partition)
	for space, usage := range recorded {
		k.miscounted = k.miscounted.add(space, -1, usage)
	}
	return nil
}

func (s *Store) hasFutureVersion() bool {
	var newest uint64
	for _, table := range s.db.Tables() {
		newest = max(newest, table.MaxVersion)
	}
	txn := s.db.NewTransaction(false)
	defer txn.Discard()
	return newest > txn.ReadTs()
}

func (k *keyRepair) end() {
	k.snapshot.Close()
	w := k.store.lockStripe(k.generation.Partition)
	defer w.unlock()
	delete(w.written, k.generation.Partition)
}

// measure finds the deficit and the usage of the snapshot.
func (k *keyRepair) measure(ctx context.Context) error {
	k.deficit = k.checkpoint.Sum
	var uncounted [][]byte
	err := k.snapshot.eachHeader(ctx, func(key []byte, item current) {
		k.deficit.remove(item.hash)
		k.miscounted = k.store.Counter().Add(k.miscounted, 1, item.shape(key))
		if k.store.values.IsFree(item.at) {
			uncounted = append(uncounted, bytes.Clone(key))
		}
	})
	return cmp.Or(err, k.countValues(uncounted))
}

// countValues tells the value log that these keys use their values. The census has missed a key that
// was hidden until its block was repaired.
func (k *keyRepair) countValues(keys [][]byte) error {
	return k.transact(func(p *packer) error {
		for _, key := range keys {
			if k.written.has(key) {
				continue
			}
			item, err := p.read(k.generation, key)
			if err != nil {
				return err
			}
			if k.store.values.IsFree(item.at) {
				k.store.values.Use(item.at.RefFrom(k.generation.Key(key)))
			}
		}
		return nil
	})
}

// findCorrections returns the changes after which the keys are right, if it can prove that.
func (k *keyRepair) findCorrections(ctx context.Context) (_ []correction, proven bool) {
	if k.deficit == (Sum{}) {
		return nil, true
	}
	candidates := correctionsByKey{}
	for _, source := range k.Sources {
		diff, err := k.compareWith(ctx, source)
		if err != nil {
			k.store.opts.Logger.Debug("cannot compare keys with a replica", "partition", k.generation.Partition, "error", err)
			continue
		}
		reliable := diff.current && !diff.unreliable
		if reliable && diff.deficit == (Sum{}) {
			return diff.corrections, true
		}
		if reliable && areDistinctLosses(k.deficit, diff.deficit) && len(k.unwritten(diff.corrections)) == 0 {
			return nil, true
		}

		if chosen, ok := explain(k.deficit, diff.corrections); ok {
			return chosen, true
		}
		for _, c := range diff.corrections {
			candidates.keepNewest(c)
		}
	}
	if chosen, ok := explain(k.deficit, candidates.sorted()); ok {
		return chosen, true
	}
	return k.correctHeader()
}

// unwritten returns the corrections of keys that were not written after the snapshot.
func (k *keyRepair) unwritten(all []correction) []correction {
	w := k.store.lockStripe(k.generation.Partition)
	defer w.unlock()
	return slices.DeleteFunc(slices.Clone(all), func(c correction) bool { return k.written.has(c.key) })
}

// correctHeader needs no source. It looks for one wrong byte in the header of a corrupt value that
// accounts for the whole deficit.
func (k *keyRepair) correctHeader() (_ []correction, proven bool) {
	if k.deficit.Count != 0 {
		return nil, false
	}
	for _, name := range k.corruptKeys() {
		key := []byte(name)
		stored, err := k.snapshot.stored(k.generation, key)
		if err != nil {
			continue
		}
		headers := layout.CorrectedHeaders(key, stored, k.deficit.Digest)
		if len(headers) == 0 {
			continue
		}
		item := headers[0].PlaceholderItem(key)
		for _, corrected := range headers {
			if value, err := k.store.read(k.generation, key, corrected); err == nil {
				item = Item{Key: key, Value: value}
			}
		}
		return []correction{{key: key, item: &item, gain: k.deficit}}, true
	}
	return nil, false
}

// apply writes corrections as placeholders, whose values are then repaired like any others. After a
// crash, the keys still do not match the checkpoint, and the next repair continues.
func (k *keyRepair) apply(ctx context.Context, corrections []correction) error {
	for batch := range slices.Chunk(corrections, repairBatch) {
		if err := k.transact(func(p *packer) error { return k.addCorrections(p, batch) }); err != nil {
			return err
		}
		var names []string
		for _, c := range batch {
			k.corrected = append(k.corrected, c.key)
			names = append(names, string(c.key))
		}
		if err := k.repairValues(ctx, names); err != nil {
			return err
		}
	}
	return nil
}

// trustKeys makes the checkpoint match the keys, and lets reads use them again.
func (k *keyRepair) trustKeys(ctx context.Context) error {
	s := k.store
	// A write that replaced a lost item could not subtract it from the sum. That is the remaining deficit.
	err := k.transact(func(p *packer) error {
		c := p.checkpoint(k.generation.Partition)
		c.Sum = c.Sum.minus(k.deficit)
		p.checkpoints[k.generation.Partition] = c
		return nil
	})
	if err != nil {
		return err
	}
	if err := s.checkKeys(ctx, k.generation.Partition, noRest); err != nil {
		return err
	}

	k.OnKeysRestored(k.corrected)
	k.update(func(d *damage) {
		d.incomplete = nil
		d.keysLost = false
		s.tallies[k.generation] = tally{Usages: s.tallies[k.generation].plus(k.miscounted)}
	})
	return nil
}

func (k *keyRepair) addCorrections(p *packer, corrections []correction) error {
	for _, c := range corrections {
		if k.written.has(c.key) {
			continue
		}
		old, err := p.readEvenIfCorrupt(k.generation, c.key)
		if err != nil {
			return err
		}
		if err := p.restore(k.generation, c.key, old, c.item); err != nil {
			return err
		}
		k.deficit = k.deficit.minus(c.gain)
	}
	return nil
}

// readEvenIfCorrupt describes a malformed item as the census counts it: present, with the hash 0.
func (p *packer) readEvenIfCorrupt(g layout.Generation, key []byte) (current, error) {
	item, err := p.read(g, key)
	if errors.Is(err, ErrCorrupt) {
		return current{found: true}, nil
	}
	return item, err
}
