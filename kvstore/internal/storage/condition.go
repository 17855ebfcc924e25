package storage

import (
	"errors"
	"regexp"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// Condition says how far the data of a partition can be trusted.
type Condition int

const (
	// Intact data have no known corruption.
	Intact Condition = iota
	// LostValues means that all keys are right, but [Store.Repair] has found no intact copy of some
	// values. Only reads of those values fail.
	LostValues
	// Corrupt data wait for [Store.Repair].
	Corrupt
	// Discarded data cannot be repaired. They lack a checkpoint, or [Store.MarkCorrupt] has marked them.
	Discarded
)

// Condition returns the condition of a partition.
func (s *Store) Condition(partition uint32) Condition {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, damaged := s.damaged[partition]
	_, hasCheckpoint := s.checkpoints[partition]
	switch {
	case !damaged:
		return Intact
	case d.discarded || !hasCheckpoint:
		return Discarded
	case d.isolated:
		return LostValues
	default:
		return Corrupt
	}
}

// Unrepairable reports whether a repair has failed for all known corruption of a partition.
func (s *Store) Unrepairable(partition uint32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.damaged[partition]
	return d.isolated || d.keysLost
}

// errDiscarded is wrapped by the cause that [Store.MarkCorrupt] records.
var errDiscarded = errors.New("the replica must be rebuilt")

// discardedMark matches the marks on disk that [Store.MarkCorrupt] has caused. All alternatives but
// the first are the reasons of releases up to 0.5.0.
var discardedMark = regexp.MustCompile(`^storage: corrupt: (` + errDiscarded.Error() +
	`|at \d+\.\d+ the copy|it has \d+ items|files are missing|the copy is outdated|primary of epoch)`)

// valueState is the progress of the repair of one corrupt value.
type valueState uint8

const (
	// valueNoticed means that no source has been asked yet.
	valueNoticed valueState = iota + 1
	// valueLost means that no source had the value at the last attempt.
	valueLost
)

// maxCorruptValues limits how many keys of a partition the store remembers for their repair.
const maxCorruptValues = 4096

// record adds a finding, which wraps [ErrCorrupt].
func (d *damage) record(err error) {
	item, isValue := errors.AsType[*ItemError](err)
	switch {
	case errors.Is(err, errDiscarded):
		if !d.discarded {
			d.discarded = true
			d.cause = err
			d.marked = false
		}
	case isValue:
		if !d.hasLost(item.Key) {
			d.recordValue(item.Key, valueNoticed)
			d.isolated = false
		}
	case errors.Is(err, errIncomplete) && errors.Is(d.incomplete, errLostWrites): // already known
	case errors.Is(err, d.incomplete): // a read has returned the known error
	default:
		d.scanned = false
		d.isolated = false
		if errors.Is(err, errIncomplete) {
			d.incomplete = err
		}
	}
}

// recordValue remembers a corrupt value. If there are too many, the next repair scans for it.
func (d *damage) recordValue(key []byte, state valueState) {
	if d.values == nil {
		d.values = map[string]valueState{}
	}
	if d.isFull() {
		d.scanned = false
		return
	}
	d.values[string(key)] = state
}

func (d *damage) isFull() bool { return len(d.values) >= maxCorruptValues }

// hasLost reports whether a repair has tried in vain to fetch the corrupt value of a key.
func (d *damage) hasLost(key []byte) bool {
	return d.values[string(key)] == valueLost || d.isolated && d.isFull()
}

// isIsolated reports, at the end of a repair, whether only lost values remain.
func (d *damage) isIsolated() bool {
	for _, state := range d.values {
		if state != valueLost {
			return false
		}
	}
	return d.incomplete == nil && (d.scanned || d.isFull())
}

// updateDamage calls f with the record of a generation's damage, if it has one. f runs under s.mu.
func (s *Store) updateDamage(g layout.Generation, f func(*damage)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, damaged := s.damaged[g.Partition]
	if !damaged || s.checkpoints[g.Partition].Generation != g.Number {
		return
	}
	f(&d)
	s.damaged[g.Partition] = d
}

// isLost reports whether the value of a key is lost, while the digest proves its header.
func (s *Store) isLost(g layout.Generation, key []byte) (lost bool) {
	s.updateDamage(g, func(d *damage) { lost = d.isolated && d.hasLost(key) })
	return lost
}
