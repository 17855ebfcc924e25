package storage

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/time/rate"
)

const (
	// scrubStep is how much is verified between two waits for the rate limit.
	scrubStep = 64 << 10
	// verifyBytesPerSecond limits the verification that [Store.Verify] does.
	verifyBytesPerSecond = 32 << 20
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
	_, err := s.verify(ctx, partition, s.scrubLimit)
	if errors.Is(err, ErrNotFound) || errors.Is(err, ErrCorrupt) {
		return nil // dropped meanwhile, or already reported
	}
	return err
}

// Verify verifies the data of one partition, as Scrub does, and returns the number
// of bytes read. All concurrent calls together read at most 32 MiB per second.
// Verify returns [ErrCorrupt] if the data are damaged, and [ErrNotFound] if there
// are none.
func (s *Store) Verify(ctx context.Context, partition uint32) (bytes uint64, err error) {
	return s.verify(ctx, partition, s.verifyLimit)
}

// VerifyKeys is like [Store.Verify], and reads no values. It also returns damage that was found earlier.
func (s *Store) VerifyKeys(ctx context.Context, partition uint32) error {
	err := s.withSnapshot(partition, func(r *ReadSnapshot) error { return r.CheckKeys(ctx, nil) })
	return cmp.Or(s.Damaged(partition), err)
}

// verify checks the keys of a partition in one snapshot, and then the values in steps. It
// holds no snapshot while it waits for the limit, because that would keep overwritten data.
func (s *Store) verify(ctx context.Context, partition uint32, limit *rate.Limiter) (bytes uint64, err error) {
	err = s.VerifyKeys(ctx, partition)
	for from := []byte{}; from != nil && err == nil; {
		n := 0
		err = s.withSnapshot(partition, func(r *ReadSnapshot) error {
			var next []byte
			err := r.Items(nil, from, AllValues, func(i Item) bool {
				if n += s.readCost(i); n >= scrubStep {
					next = append(i.Key, 0)
				}
				return next == nil
			})
			if err == nil {
				from = next
			}
			return err
		})
		bytes += uint64(n)
		s.scrubbed.Add(uint64(n))
		for ; n > 0 && err == nil && from != nil; n -= scrubStep {
			err = limit.WaitN(ctx, min(n, scrubStep))
		}
	}
	return bytes, err
}

// leastRead is what a value in the value log at least counts in verify, because it needs
// a read of its own.
const leastRead = 1 << 10

// readCost returns about how many bytes were read for an item.
func (s *Store) readCost(i Item) int {
	n := len(i.Key) + s.opts.LargeValue.StoredSize(len(i.Data))
	if s.opts.LargeValue.Large(len(i.Data)) {
		n += max(len(i.Key)+len(i.Data), leastRead)
	}
	return n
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
