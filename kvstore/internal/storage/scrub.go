package storage

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

const (
	// scrubStep is how much is verified between two waits for the rate limit.
	scrubStep = 64 << 10
	// verifyBurst lets [Store.Verify] keep its rate although timers fire late.
	verifyBurst = 8 * scrubStep
)

// scrubAgain is the goroutine that regularly verifies all data. The first pass
// begins when the store is opened, because damage may be the reason why the
// previous process ended.
func (s *Store) scrubAgain(ctx context.Context) {
	if s.opts.ScrubBytesPerSecond < 0 {
		return
	}
	for {
		next := time.NewTimer(s.opts.ScrubEvery)
		if err := s.Scrub(ctx); err != nil && ctx.Err() == nil {
			s.opts.Logger.Error("verifying the data has failed", "dir", s.opts.Dir, "error", err)
		}
		select {
		case <-ctx.Done():
			next.Stop()
			return
		case <-next.C:
		}
	}
}

// reportDamage is the goroutine that records noticed damage and reports it to the
// owner of the store.
func (s *Store) reportDamage(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.noticed:
		}
		if err := s.recordDamage(); err != nil {
			return
		}
		signal(s.doubted)
	}
}

// Scrub verifies all data of the store, one partition at a time. It checks every
// value against its checksum, and all items of a partition against the count and
// the digest in its checkpoint. [Options.ScrubBytesPerSecond] limits the rate if it
// is positive. Scrub reports damage as described for [Store.Damaged], and not as an
// error.
func (s *Store) Scrub(ctx context.Context) error {
	for _, partition := range slices.Sorted(maps.Keys(s.Checkpoints())) {
		if err := s.scrubPartition(ctx, partition); err != nil {
			return err
		}
	}
	signal(s.doubted) // a block may have only entries that no partition needs
	s.passes.Add(1)
	return nil
}

func (s *Store) scrubPartition(ctx context.Context, partition uint32) error {
	_, err := s.verify(ctx, partition, longRest, func() *rate.Limiter { return s.scrubLimit })
	if errors.Is(err, ErrNotFound) || errors.Is(err, ErrCorrupt) {
		return nil // dropped meanwhile, or already reported
	}
	return err
}

// Verify verifies the data of one partition, as Scrub does, and returns the number
// of bytes read. All concurrent calls together keep to the current result of
// bytesPerSecond, where 0 means no limit.
// Verify returns [ErrCorrupt] if the data are damaged, and [ErrNotFound] if there
// are none.
func (s *Store) Verify(ctx context.Context, partition uint32, bytesPerSecond func() int64) (bytes uint64, err error) {
	return s.verify(ctx, partition, shortRest, s.limitOf(bytesPerSecond))
}

// limitOf returns a function that returns the shared limiter of verifications, with the current rate.
func (s *Store) limitOf(bytesPerSecond func() int64) func() *rate.Limiter {
	return func() *rate.Limiter {
		s.verifyLimit.SetLimit(cmp.Or(rate.Limit(bytesPerSecond()), rate.Inf))
		return s.verifyLimit
	}
}

// VerifyKeys is like [Store.Verify], and reads no values. It also returns damage that was found
// earlier, except for [LostValues].
func (s *Store) VerifyKeys(ctx context.Context, partition uint32) error {
	err := s.checkKeys(ctx, partition, noRest)
	if s.Condition(partition) == LostValues {
		return err
	}
	return cmp.Or(s.Damaged(partition), err)
}

// checkKeys compares the keys of a partition with its checkpoint.
func (s *Store) checkKeys(ctx context.Context, partition uint32, rest restFactor) error {
	return s.withSnapshot(partition, func(r *ReadSnapshot) error { return r.checkKeys(ctx, nil, newPacer(rest)) })
}

// verification reads all values of a partition at a limited rate.
type verification struct {
	store *Store
	// limit returns the limiter, with the rate that applies now.
	limit  func() *rate.Limiter
	window *window
	// onCorrupt receives the key of each corrupt value. If it is nil, the first one ends the verification.
	onCorrupt func(key []byte) error
	// bytes have been read. The limiter has not been charged for the last unpaid of them.
	bytes  uint64
	unpaid int
}

// verify checks the keys of a partition in one snapshot, and then the values in windows.
func (s *Store) verify(ctx context.Context, partition uint32, rest restFactor, limit func() *rate.Limiter) (bytes uint64, err error) {
	if limit().Limit() == rate.Inf {
		rest = noRest
	}
	err = s.checkKeys(ctx, partition, rest)
	if known := s.Damaged(partition); known != nil {
		// The next repair reads the values instead, because it continues after corrupt ones.
		c, _ := s.Checkpoint(partition)
		s.updateDamage(layout.Generation{Partition: partition, Number: c.Generation}, func(d *damage) { d.scanned = false })
		return 0, known
	}
	if err != nil {
		return 0, err
	}
	v := verification{store: s, limit: limit}
	err = v.run(ctx, partition, rest)
	return v.bytes, err
}

func (v *verification) run(ctx context.Context, partition uint32, rest restFactor) error {
	w := v.store.newWindow(layout.Generation{}, true)
	defer w.close()
	pace := newPacer(rest)
	w.step = func() { pace.step(ctx) }
	v.window = w
	err := w.slide(partition, func() error {
		defer pace.restart() // the limiter has paced the values
		return v.checkWindow(ctx)
	})
	if err != nil {
		return err
	}
	return v.limit().WaitN(ctx, v.unpaid)
}

func (v *verification) checkWindow(ctx context.Context) error {
	w := v.window
	for i := range w.len() {
		if err := v.checkItem(i); err != nil {
			return err
		}
		for ; v.unpaid >= scrubStep; v.unpaid -= scrubStep {
			if err := v.limit().WaitN(ctx, scrubStep); err != nil {
				return err
			}
		}
	}
	return nil
}

// For the limit, an item counts as at least leastItem bytes, and a read of the value log as leastRead.
const (
	leastItem = 64
	leastRead = 1 << 10
)

func (v *verification) checkItem(i int) error {
	w := v.window
	readsBefore := w.values.Reads()
	value, err := w.value(i)
	if err != nil && v.onCorrupt != nil {
		return v.onCorrupt(w.key(i))
	}
	if errors.Is(err, valuelog.ErrRemoved) {
		// No snapshot has kept the file. Get shows whether the value has moved or is lost.
		value, err = v.store.Get(w.generation.Partition, w.key(i))
	}
	if err != nil && !errors.Is(err, ErrNotFound) {
		return v.store.notice(w.generation, err)
	}
	size := len(w.key(i)) + len(value.Data)
	v.bytes += uint64(size)
	v.store.scrubbed.Add(uint64(size))
	v.unpaid += max(size, leastItem, leastRead*(w.values.Reads()-readsBefore))
	return nil
}

// withSnapshot calls f with a new snapshot, and again if that becomes outdated. It returns
// [ErrNotFound] if the partition has no data.
func (s *Store) withSnapshot(partition uint32, f func(*ReadSnapshot) error) error {
	for {
		r, err := s.ReadSnapshot(partition)
		if err != nil {
			return err
		}
		if err = ErrNotFound; !r.empty {
			err = f(r)
		}
		r.Close()
		if !errors.Is(err, ErrOutdated) {
			return err
		}
	}
}

// Scrubbed returns the number of bytes that have been verified since the store was
// opened, and the number of complete passes over all data.
func (s *Store) Scrubbed() (bytes, passes uint64) { return s.scrubbed.Load(), s.passes.Load() }
