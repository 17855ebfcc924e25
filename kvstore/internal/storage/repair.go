package storage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// RepairOptions configures [Store.Repair]. All functions are required.
type RepairOptions struct {
	// Sources are asked in this order.
	Sources []Source
	// BytesPerSecond limits the search for corrupt values, as for [Store.Verify].
	BytesPerSecond func() int64
	// AwaitEntry waits a limited time until the partition's checkpoint has reached an LSN.
	AwaitEntry func(ctx context.Context, lsn uint64) error
	// ReplayLog calls f with the writes in the replica's WAL, in order, through the entry at an LSN.
	ReplayLog func(through uint64, f func(Write) error) error
	// OnKeysRestored is called with the keys that have changed, before reads trust the partition
	// again. The caller must forget what it has read from the partition.
	OnKeysRestored func(keys [][]byte)
	// AcceptLoss gives up the keys and values that no source can restore, so that the partition becomes
	// intact. The repair then fails if a source does not respond.
	AcceptLoss bool
}

// repair is one attempt to repair a generation in place.
type repair struct {
	RepairOptions
	store      *Store
	generation layout.Generation
	hasher     layout.Hasher
	// deletesLost is set in the last phase of a repair that accepts loss.
	deletesLost bool
}

// errReplaced ends a repair whose data were dropped or replaced.
var errReplaced = errors.New("storage: the data were replaced during their repair")

// Repair restores the corrupt and the missing items of a partition from other replicas, while
// writes continue. [Store.Condition] shows the result. The caller retries until the partition is
// intact, and runs one repair of a partition at a time.
func (s *Store) Repair(ctx context.Context, partition uint32, opts RepairOptions) error {
	if err := s.begin(); err != nil {
		return err
	}
	defer s.users.Done()
	c, _ := s.Checkpoint(partition)
	if condition := s.Condition(partition); condition == Intact || condition == Discarded {
		return nil
	}

	r := &repair{RepairOptions: opts, store: s, generation: layout.Generation{Partition: partition, Number: c.Generation}}
	err := r.run(ctx)
	if err == nil && opts.AcceptLoss {
		err = r.acceptLoss(ctx)
	}
	r.update(func(d *damage) { d.keysLost = d.incomplete != nil })
	if err != nil {
		r.update(func(d *damage) { d.scanned = false })
		return err
	}
	return r.finish()
}

func (r *repair) run(ctx context.Context) error {
	// These come first, because clients may be waiting for them.
	if err := r.repairValues(ctx, r.corruptKeys()); err != nil {
		return err
	}

	needsScan := false
	r.update(func(d *damage) { needsScan = !d.scanned })
	if needsScan {
		if err := r.checkKeys(ctx); err != nil {
			return err
		}
		r.update(func(d *damage) { d.scanned = true })
	}

	restored, err := r.restoreKeys(ctx, (*keyRepair).restoreProven)
	if err != nil || !needsScan && !restored {
		return err
	}
	if _, err := r.restoreKeys(ctx, (*keyRepair).restoreLogged); err != nil {
		return err
	}
	if err := r.scanValues(ctx); err != nil {
		return err
	}
	if len(r.corruptKeys()) == 0 {
		return nil
	}
	// The scan may have found the value whose header explains the digest.
	_, err = r.restoreKeys(ctx, (*keyRepair).restoreProven)
	return err
}

// checkKeys finds out whether the partition lacks keys. If so, it repairs the tables, because that
// can lose more keys.
func (r *repair) checkKeys(ctx context.Context) error {
	s := r.store
	err := s.checkKeys(ctx, r.generation.Partition, noRest)
	if err == nil && !s.MayLackKeys(r.generation.Partition) {
		return nil
	}
	if err != nil && !errors.Is(err, ErrCorrupt) {
		return err
	}
	if err := s.mendTables(ctx); err != nil {
		return err
	}
	if err := s.checkKeys(ctx, r.generation.Partition, noRest); !Incomplete(err) {
		return err
	}
	return nil
}

// update calls f with the record of the damage, unless the data were replaced.
func (r *repair) update(f func(*damage)) { r.store.updateDamage(r.generation, f) }

// corruptKeys returns the keys whose values are known to be corrupt, in order.
func (r *repair) corruptKeys() (keys []string) {
	r.update(func(d *damage) { keys = slices.Collect(maps.Keys(d.values)) })
	slices.Sort(keys)
	return keys
}

// transact runs f in a transaction, while no entries are applied.
func (r *repair) transact(f func(*packer) error) error {
	s := r.store
	if err := s.checkSpace(); err != nil {
		return err
	}
	w := s.lockStripe(r.generation.Partition)
	defer w.unlock()
	if c, _ := s.Checkpoint(r.generation.Partition); c.Generation != r.generation.Number {
		return errReplaced
	}
	p := s.newPacker(w)
	defer p.discard()
	if err := f(p); err != nil {
		return err
	}
	return p.commit()
}

// finish records the result. It removes the mark of damage if nothing is corrupt any more.
func (r *repair) finish() error {
	s := r.store
	partition := r.generation.Partition
	w := s.lockStripe(partition) // a new mark must not be written before the old one is deleted
	defer w.unlock()

	s.mu.Lock()
	d, damaged := s.damaged[partition]
	current := damaged && !d.discarded && s.checkpoints[partition].Generation == r.generation.Number
	intact := current && d.scanned && d.incomplete == nil && len(d.values) == 0
	isolated := current && !intact && d.isIsolated()
	newlyIsolated := isolated && !d.isolated
	switch {
	case intact:
		delete(s.damaged, partition)
		s.lastRepair[partition] = s.repairs.Add(1)
	case isolated:
		d.isolated = true
		d.cause = errLostValues(partition, d.values)
		s.damaged[partition] = d
	}
	s.mu.Unlock()

	if newlyIsolated {
		s.opts.Logger.Error("cannot repair some values: start the nodes that are down, or overwrite or delete the keys", "error", d.cause)
	}
	if !intact {
		return nil
	}
	if err := s.update(func(txn *badger.Txn) error { return txn.Delete(layout.DamageKey(partition)) }); err != nil {
		return s.fail("remove a mark of damage", err)
	}
	s.opts.Logger.Info("a corrupt replica is repaired", "partition", partition)
	return nil
}

// LostValuesError is the damage of a partition in the condition [LostValues]. It wraps [ErrCorrupt].
type LostValuesError struct {
	Partition uint32
	// Count is the number of values that are known to be lost. FirstKeys has up to namedKeys of their keys.
	Count     int
	FirstKeys []string
}

const namedKeys = 5

func errLostValues(partition uint32, values map[string]valueState) error {
	keys := slices.Sorted(maps.Keys(values))
	return &LostValuesError{Partition: partition, Count: len(keys), FirstKeys: keys[:min(len(keys), namedKeys)]}
}

func (e *LostValuesError) Error() string {
	return fmt.Sprintf("%v: no reachable replica of partition %d has an intact value for %d of its keys, including %.100q",
		ErrCorrupt, e.Partition, e.Count, e.FirstKeys)
}

func (e *LostValuesError) Unwrap() error { return ErrCorrupt }
