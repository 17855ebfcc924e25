package storage

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

func TestPartitionsAtRegularDistancesUseAllStripes(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir(), Stripes: 4})
	for _, distance := range []uint32{1, 2, 3, 4, 8, 16} {
		counts := make([]int, s.Stripes())
		for i := range uint32(64) {
			counts[s.StripeIndex(i*distance)]++
		}
		for _, count := range counts {
			if count < 10 || count > 22 {
				t.Errorf("with a distance of %d, the stripes have %v partitions", distance, counts)
			}
		}
	}
}

func TestBusyStripeDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, Options{Dir: t.TempDir(), Stripes: 2})
		busy := s.lockStripe(0)
		defer busy.unlock()
		mustApply(t, s, batch(1, set(1, "a", "1")))
		if value, err := s.Get(1, []byte("a")); err != nil || string(value.Data) != "1" {
			t.Errorf("Get returns %q, %v", value.Data, err)
		}
	})
}

// Each goroutine writes, reads and drops a partition of its own, and must not notice the others.
func TestStripesInParallel(t *testing.T) {
	const partitions, rounds, keys = 8, 30, 20
	opts := Options{Dir: t.TempDir(), Stripes: 4, RecentBytes: 4 << 10, ValueFileBytes: 64 << 10}
	s := mustOpen(t, opts)
	valueOf := func(partition uint32, lsn uint64) string {
		return fmt.Sprint(partition, lsn, strings.Repeat("v", int(lsn%2)*layout.LargeValue))
	}
	var wg sync.WaitGroup
	for partition := range uint32(partitions) {
		wg.Go(func() {
			for lsn := uint64(1); lsn <= rounds; lsn++ {
				var writes []Write
				for key := range keys {
					writes = append(writes, set(lsn, fmt.Sprint(key), valueOf(partition, lsn)))
				}
				if err := s.Apply([]Batch{batch(partition, writes...)}); err != nil {
					t.Error(err)
					return
				}
				if value, err := s.Get(partition, []byte("7")); err != nil || string(value.Data) != valueOf(partition, lsn) {
					t.Errorf("partition %d after entry %d: Get returns %.10q, %v", partition, lsn, value.Data, err)
				}
				if lsn == uint64(partition)+10 {
					if err := s.Drop(partition); err != nil {
						t.Error(err)
					}
				}
			}
		})
	}
	wg.Wait()
	mustClose(t, s)

	opts.Stripes = 3
	s = mustOpen(t, opts)
	for partition := range uint32(partitions) {
		if c, _ := s.Checkpoint(partition); c.LSN != rounds || len(dump(t, s, partition)) != keys {
			t.Errorf("partition %d has the checkpoint %+v", partition, c)
		}
	}
}

// A reader takes the generation from a view, and the checkpoint from that view's transaction.
func TestViewsDuringADropAreConsistent(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir(), Stripes: 2})
	var done atomic.Bool
	var other sync.WaitGroup
	other.Go(func() {
		for !done.Load() {
			s.republish()
			v := s.acquire()
			_, hasGeneration := v.generations[1]
			if _, err := v.txn.Get(layout.CheckpointKey(1)); hasGeneration && err != nil {
				t.Errorf("a view has the partition without its checkpoint: %v", err)
				done.Store(true)
			}
			v.release()
			runtime.Gosched()
		}
	})
	for range 50 {
		mustApply(t, s, batch(1, set(1, "a", "1")))
		check(t, s.Drop(1))
	}
	done.Store(true)
	other.Wait()
}
