package boltstorage

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/skshohagmiah/clusterkit"
)

// BenchmarkStore compares group commit with one commit for each call, which a lock enforces.
func BenchmarkStore(b *testing.B) {
	for _, writers := range []int{1, 16} {
		b.Run(fmt.Sprint("writers=", writers, "/commits=separate"), func(b *testing.B) { benchmarkStore(b, writers, new(sync.Mutex)) })
		b.Run(fmt.Sprint("writers=", writers, "/commits=shared"), func(b *testing.B) { benchmarkStore(b, writers, noLock{}) })
	}
}

type noLock struct{}

func (noLock) Lock()   {}
func (noLock) Unlock() {}

// benchmarkStore lets each writer store random keys in its own partition, one at a time.
func benchmarkStore(b *testing.B, writers int, lock sync.Locker) {
	s := open(b, newPath(b), PurgeTombstones)
	s.file.db.NoSync = false
	value := strings.Repeat("v", 256)
	var started atomic.Uint64
	var running sync.WaitGroup
	b.ResetTimer()
	for writer := range writers {
		running.Go(func() {
			for started.Add(1) <= uint64(b.N) {
				items := []clusterkit.Item{item(fmt.Sprint(rand.IntN(10_000)), value, 1)}
				lock.Lock()
				err := s.store(b.Context(), fmt.Sprint("partition-", writer), items)
				lock.Unlock()
				if err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "writes/s")
}
