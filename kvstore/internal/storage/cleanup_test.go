package storage

import (
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// cached turns the defragmenter off, so that only the cleanup rewrites files.
var cached = Options{PageCacheBytes: 1 << 40}

// mixedWorld has four partitions in the same files, as release 0.4.0 has stored them all.
func mixedWorld(t *testing.T, o Options, runs int) *bulkWorld {
	w := newBulkWorld(t, 4, o)
	w.writeRuns(runs, 10, 3000, manyKeys)
	return w
}

func TestADroppedPartitionIsFreedWithLittleRewriting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newBulkWorld(t, 4, cached)
		w.writeRuns(16, 25, 20_000, manyKeys)
		before, written := w.valueFileBytes(), w.fs.written.Load()
		w.drop(1)
		w.settle()
		w.wantReclaimed(before, before/4)
		if rewritten := w.fs.written.Load() - written; rewritten > before/8 {
			t.Errorf("%d of %d bytes were rewritten", rewritten, before)
		}
	})
}

func TestMixedFilesAreRewrittenOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := mixedWorld(t, cached, 50)
		before := w.valueFileBytes()
		w.drop(1)
		synctest.Wait()
		if pending := w.Garbage().Bytes; pending < before/5 || pending > before/3 {
			t.Errorf("the status has %d of %d bytes to reclaim", pending, before)
		}
		w.settle()
		w.wantReclaimed(before, before/4)

		written := w.fs.written.Load()
		w.drop(2)
		w.settle()
		w.wantReclaimed(before, before/2)
		if again := w.fs.written.Load() - written; again > 0 {
			t.Errorf("%d bytes were rewritten for the second partition", again)
		}
	})
}

func TestASnapshotOutlastsTheCleanup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := mixedWorld(t, cached, 50)
		before := w.valueFileBytes()
		snapshot, err := w.Snapshot(0)
		must(t, err)
		w.drop(1)
		w.settle()
		items, err := readAll(snapshot)
		snapshot.Close()
		must(t, err)
		w.wantItems(0, items)
		w.settle()
		w.wantReclaimed(before, before/4)
	})
}

// The fault strikes at the first change to the value log, then at the second, and so on.
func TestTheCleanupSurvivesAFaultAtEachStep(t *testing.T) {
	need.FullSpeed(t)
	for name, fault := range map[string]error{"power failure": syscall.EIO, "full disk": syscall.ENOSPC} {
		t.Run(name, func(t *testing.T) {
			steps := int64(0)
			for struck := true; struck && !t.Failed(); steps++ {
				synctest.Test(t, func(t *testing.T) { struck = cleanUpWithFault(t, steps, fault) })
			}
			if steps < 10 {
				t.Errorf("the cleanup had only %d steps", steps)
			}
		})
	}
}

func cleanUpWithFault(t *testing.T, after int64, fault error) (struck bool) {
	w := mixedWorld(t, Options{PageCacheBytes: cached.PageCacheBytes, ValueFileBytes: 3 << 20}, 40)
	before := w.valueFileBytes()
	var changes atomic.Int64
	w.fs.beforeChange.Store(new(func() error {
		if changes.Add(1) > after {
			return fault
		}
		return nil
	}))
	w.drop(1)
	<-time.After((settleDelays + 1) * defaultReclaimDelay)
	if errors.Is(fault, syscall.ENOSPC) {
		w.wantIntact()
		w.fs.beforeChange.Store(nil)
	} else {
		w.powerCycle()
	}
	w.settle()
	w.wantReclaimed(before, before/4-moveBytes) // the failed transaction leaves its values behind, like overwritten ones
	w.powerCycle()
	w.wantIntact()
	return changes.Load() > after
}

// The files of a dropped partition go before its keys. After a restart, new files get their numbers.
func TestLeftoverKeysDoNotReleaseNewValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newBulkWorld(t, 1, Options{CollectPerSecond: 1})
		w.writeRuns(1, 3*collectBatch, 500, manyKeys)
		w.drop(0)
		w.settle()
		if size, keys := w.valueFileBytes(), rawKeys(w.Store, 0); size > 0 || keys == 0 {
			t.Fatalf("%d bytes of values and %d keys are left", size, keys)
		}
		mustClose(t, w.Store)
		w.open()
		w.model[0] = map[string]string{}
		w.writeRuns(1, 3*collectBatch, 500, manyKeys)
		w.options.CollectPerSecond = 0
		w.powerCycle()
		w.settle()
		w.wantIntact()
		if size, used := w.values.Sizes(); used < size*9/10 || rawKeys(w.Store, 0) != len(w.model[0]) {
			t.Errorf("%d of %d bytes are in use, by %d keys", used, size, rawKeys(w.Store, 0))
		}
	})
}

func TestARewriteLeavesTheReserveForWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reserve = 384 << 20
		w := mixedWorld(t, Options{PageCacheBytes: cached.PageCacheBytes, WriteReserveBytes: reserve}, 50)
		before := w.valueFileBytes()
		w.disk.SetFree(uint64(reserve + rewriteMargin + before/2))
		w.drop(1)
		w.settle()
		if size := w.valueFileBytes(); size != before || w.Garbage().Bytes == 0 {
			t.Fatalf("%d bytes became %d: %+v", before, size, w.Garbage())
		}
		w.disk.SetFree(uint64(reserve + rewriteMargin + before))
		w.settle()
		w.wantReclaimed(before, before/4)
	})
}

func TestPartitionsShareFilesWhenDescriptorsAreScarce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newBulkWorld(t, 12, Options{MaxValueFiles: 4})
		w.writeRuns(1, 12, 100_000, manyKeys)
		if files := w.values.Newest(); files > 5 {
			t.Errorf("there are %d files", files)
		}
		w.wantIntact()
	})
}

func TestWritesDuringRewritesAreKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newBulkWorld(t, 2, Options{ValueFileBytes: 1 << 20, ReadAheadBytes: 4 << 10})
		for range 20 {
			w.writeRuns(2, 100, 3000, 500)
			var rewriting sync.WaitGroup
			rewriting.Go(func() {
				for file := range w.values.Newest() + 1 {
					if err := w.rewriteFile(t.Context(), file, noRest); err != nil {
						t.Error(err)
					}
				}
			})
			w.writeRuns(10, 5, 3000, 500)
			rewriting.Wait()
		}
		w.wantIntact()
		w.powerCycle()
		w.wantIntact()
	})
}

func TestBackgroundWorkRestsInProportion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for work, want := range map[time.Duration]time.Duration{workSlice / 2: 0, 3 * workSlice: 6 * workSlice, time.Minute: maxRest} {
			pace := newPacer(routineRest)
			began := <-time.After(work)
			must(t, pace.yield(t.Context()))
			if rested := time.Since(began); rested != want {
				t.Errorf("it rests %v after %v, want %v", rested, work, want)
			}
		}
	})
}

func TestASlowDeletionDoesNotKeepTheFilesOfLaterPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newBulkWorld(t, 2, Options{CollectPerSecond: 10})
		w.writeRuns(1, 6*collectBatch, 200, manyKeys)
		for p := range uint32(2) {
			w.drop(p)
			w.settle()
		}
		if size, g := w.valueFileBytes(), w.Garbage(); size > 0 || g.Generations != 2 {
			t.Errorf("%d bytes of values are left: %+v", size, g)
		}
	})
}

// Each sync pads the file to a block. A file that is mostly padding would be rewritten again and again.
func TestARewriteOfManySmallPartitionsAddsNoPadding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newBulkWorld(t, 200, cached)
		w.writeRuns(2, 1, 300, manyKeys)
		must(t, w.rewriteFile(t.Context(), 1, noRest))
		if size, used := w.values.Sizes(); used < size*9/10 {
			t.Errorf("%d of %d bytes are in use", used, size)
		}
		w.wantIntact()
	})
}
