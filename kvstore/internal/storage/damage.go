package storage

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// damage describes why the data of a partition are damaged.
type damage struct {
	cause error
	// lost are the generations that no checkpoint refers to and that may contain
	// the partition's data.
	lost []uint64
	// marked: the damage is recorded on disk, and OnDamage is called for it.
	marked bool
	// incomplete is set, and wraps errIncomplete, if not only single values are damaged.
	incomplete error
	// values has the keys of corrupt values, up to maxCorruptValues.
	values map[string]valueState
	// scanned is set if a repair has searched all data, so that values lacks no known corruption.
	scanned bool
	// isolated is set in the condition [LostValues], and discarded in [Discarded].
	isolated, discarded bool
	// keysLost is set if the last repair could not restore the keys.
	keysLost bool
}

// Damaged returns the reason why the data of a partition must not be trusted, or
// nil if no damage is known. The error wraps [ErrCorrupt].
//
// Undamaged values can still be read, unless writes were lost. The damage stays recorded across
// restarts, until [Store.Repair] succeeds, a [Loader] replaces the data or [Store.Drop] deletes them.
// It takes no lock in a store without damage.
func (s *Store) Damaged(partition uint32) error {
	if !s.hadDamage.Load() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.damaged[partition].cause
}

// DamagedPartitions returns the result of [Store.Damaged] for all damaged
// partitions.
func (s *Store) DamagedPartitions() map[uint32]error {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make(map[uint32]error, len(s.damaged))
	for partition, d := range s.damaged {
		all[partition] = d.cause
	}
	return all
}

// notice records damage if err, which reading g has returned, is ErrCorrupt. It
// returns err unchanged.
func (s *Store) notice(g layout.Generation, err error) error {
	if !errors.Is(err, ErrCorrupt) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.checkpoints[g.Partition].Generation != g.Number {
		return err
	}
	d := s.damaged[g.Partition]
	d.cause = cmp.Or(d.cause, err)
	s.hadDamage.Store(true)
	d.record(err)
	s.damaged[g.Partition] = d
	if !d.marked {
		signal(s.noticed)
	}
	return err
}

// incomplete returns an error if the partition may lack keys.
func (s *Store) incomplete(partition uint32) error {
	if !s.hadDamage.Load() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.damaged[partition].incomplete
}

// MayLackKeys reports whether the partition was found to have lost keys or writes. What earlier
// reads have returned may then be wrong. It takes no lock in a store without damage.
func (s *Store) MayLackKeys(partition uint32) bool { return s.incomplete(partition) != nil }

// MarkCorrupt marks a generation of the partition's data as [Discarded], for example because they
// differ from the other replicas. It has no effect if the data have been replaced.
func (s *Store) MarkCorrupt(partition uint32, number uint64, why string) {
	_ = s.notice(layout.Generation{Partition: partition, Number: number}, fmt.Errorf("%w: %w: %s", ErrCorrupt, errDiscarded, why))
}

// recordDamage writes newly noticed damage to disk, and then calls OnDamage for it.
func (s *Store) recordDamage() error {
	s.recording.Lock()
	defer s.recording.Unlock()
	for partition := range s.DamagedPartitions() {
		cause, err := s.mark(partition)
		if err != nil {
			return err
		}
		if cause == nil {
			continue
		}
		s.opts.Logger.Error("the data of a partition is damaged and must be repaired", "dir", s.opts.Dir, "partition", partition, "error", cause)
		if s.opts.OnDamage != nil {
			s.opts.OnDamage(partition, cause)
		}
	}
	return nil
}

// mark writes the damage of a partition to disk and returns its cause. The cause is
// nil if there is no damage any more, or if it was marked before.
func (s *Store) mark(partition uint32) (cause error, err error) {
	w := s.lockStripe(partition)
	defer w.unlock()
	s.mu.Lock()
	d := s.damaged[partition]
	s.mu.Unlock()
	if d.cause == nil || d.marked {
		return nil, nil
	}
	err = s.update(func(txn *badger.Txn) error {
		return txn.Set(layout.DamageKey(partition), []byte(d.cause.Error()))
	})
	if err != nil {
		return nil, s.fail("mark damaged data", err)
	}
	s.mu.Lock()
	wasDiscarded := d.discarded
	d = s.damaged[partition]
	d.marked = d.discarded == wasDiscarded // otherwise the mark is already outdated
	s.damaged[partition] = d
	s.mu.Unlock()
	return d.cause, nil
}

// held returns all generations that contain data of the partition. The caller holds
// s.mu.
func (s *Store) held(partition uint32) []layout.Generation {
	var all []layout.Generation
	if c, ok := s.checkpoints[partition]; ok {
		all = append(all, layout.Generation{Partition: partition, Number: c.Generation})
	}
	for _, number := range s.damaged[partition].lost {
		all = append(all, layout.Generation{Partition: partition, Number: number})
	}
	return all
}

// withoutCheckpoint returns an error if the partition has data but no checkpoint.
// Nothing can be added to such data.
func (s *Store) withoutCheckpoint(partition uint32) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.checkpoints[partition]; ok {
		return nil
	}
	return s.damaged[partition].cause
}

// misreadByProtocol0 begins the mark that release d6d9e75 leaves on healthy data of a later
// format, if it is started on them by mistake. No later release writes it.
const misreadByProtocol0 = "storage: corrupt: the rest of key "

// surveyDamage reads the marks of damage that earlier processes wrote.
func (s *Store) surveyDamage(it *badger.Iterator) error {
	prefix := layout.DamagePrefix()
	for it.Seek(prefix); it.ValidForPrefix(prefix); it.Next() {
		key := it.Item().Key()[len(prefix):]
		if len(key) != 4 {
			return fmt.Errorf("%w: mark of damage with a key of %d bytes", ErrCorrupt, len(key))
		}
		err := it.Item().Value(func(why []byte) error {
			if bytes.HasPrefix(why, []byte(misreadByProtocol0)) {
				return nil
			}
			s.hadDamage.Store(true)
			s.damaged[binary.BigEndian.Uint32(key)] = damage{
				cause:     fmt.Errorf("%w: found before the start: %s", ErrCorrupt, why),
				marked:    true,
				discarded: discardedMark.Match(why),
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// lose records that the checkpoint of a partition is damaged, or that no checkpoint
// or mark refers to some generations of its data.
func (s *Store) lose(partition uint32, cause error, generations ...uint64) {
	s.hadDamage.Store(true)
	d, known := s.damaged[partition]
	if !known {
		d.cause = cause
	}
	d.discarded = true
	d.lost = append(d.lost, generations...)
	s.damaged[partition] = d
	signal(s.noticed)
}

func mismatch(g layout.Generation, key []byte) error {
	return corruptItem(key, fmt.Errorf("%w: the checksum of key %q of partition %d does not match", ErrCorrupt, key, g.Partition))
}

// corruptItem adds the key to an error that concerns only its value.
func corruptItem(key []byte, err error) error { return &ItemError{Key: bytes.Clone(key), Err: err} }

// recovered turns a panic into ErrCorrupt. Badger does not validate the content of
// a block, so damage can make it panic. It also reads from mapped files, where an
// unreadable disk sector causes a fault. Use it in a defer statement with
// debug.SetPanicOnFault(true) as the argument; it restores the old setting.
func recovered(err *error, faults bool) {
	debug.SetPanicOnFault(faults)
	if p := recover(); p != nil {
		*err = fmt.Errorf("%w: badger: %v", ErrCorrupt, p)
	}
}
