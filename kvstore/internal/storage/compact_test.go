package storage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// busyStore has a memtable of new keys in its tables whenever flush has returned.
type busyStore struct {
	*Store
	t   *testing.T
	lsn uint64
}

func newBusyStore(t *testing.T) *busyStore {
	s := mustOpen(t, Options{Dir: t.TempDir(), MemTableBytes: minMemTableBytes, CollectPerSecond: 1 << 20, ReclaimDelay: time.Hour})
	s.stop() // the tests take the place of the cleanup's goroutine
	s.background.Wait()
	return &busyStore{Store: s, t: t}
}

func (b *busyStore) flush() {
	var writes []Write
	for i := range 1000 {
		b.lsn++
		writes = append(writes, set(b.lsn, fmt.Sprint(i, strings.Repeat("k", 100), b.lsn), "v"))
	}
	mustApply(b.t, b.Store, batch(0, writes...))
	check(b.t, b.writeOut(context.Background()))
}

// Badger's Flatten would not return here, because there is a new table after each of its compactions.
func TestCompactionEndsAlthoughWritesContinue(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		s := newBusyStore(t)
		s.flush()
		fillTables(t, s.Store, 1, 10)
		check(t, s.compactUntil(t.Context(), never))
		check(t, s.Drop(1))
		check(t, s.releaseAll(t.Context()))
		check(t, s.deleteGeneration(t.Context(), s.cleanupState().toDelete[0]))

		gone := s.allGone(s.cleanupState().toCompact)
		steps := 0
		check(t, s.compactUntil(t.Context(), func() bool {
			steps++
			s.flush()
			return gone()
		}))
		if steps != 1 || !gone() {
			t.Errorf("after %d compactions, the deleted keys are gone: %t", steps, gone())
		}

		entries, before := s.tableSpace().Entries, s.guard.Written()
		err := s.compactUntil(t.Context(), func() bool {
			s.flush()
			return false
		})
		if written := s.guard.Written() - before; !errors.Is(err, errOverBudget) || written > 3*budgetPasses*entries {
			t.Errorf("without an end, compactions wrote %d entries for %d, and returned %v", written, entries, err)
		}
	})
}

func TestCompactionYieldsAndCanBeCancelled(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		s := newBusyStore(t)
		s.flush()
		// With a lower level, one new table is work for compactUntil, and too little for a routine compaction.
		check(t, s.compactUntil(t.Context(), never))
		s.flush()
		ctx, cancel := context.WithCancel(t.Context())
		err := s.compactUntil(ctx, func() bool {
			s.flush()
			cancel()
			return false
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("a cancelled compaction returned %v", err)
		}

		fill(t, s.Store, 1, 10)
		check(t, s.Drop(1))
		if err := s.compactUntil(t.Context(), never); !errors.Is(err, errMoreGarbage) {
			t.Errorf("while a dropped partition waits, a compaction returned %v", err)
		}
	})
}

// A busy node nearly always compacts while it stops. That must not make its next start verify all keys.
func TestCompactionDuringCloseIsChecked(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		s := newBusyStore(t)
		s.guard.Pause()
		for range numLevelZeroTables + 1 {
			s.flush()
		}
		<-time.After(2 * time.Second) // a compactor now waits for the guard
		mustClose(t, s.Store)
		if s.guard.Written() == 0 {
			t.Fatal("Badger has not compacted")
		}
		if _, err := os.Stat(filepath.Join(s.opts.Dir, "UNCHECKED")); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the flag file: %v", err)
		}
	})
}
