package replicated

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// BenchmarkUpdate runs three nodes in this process, with 64 clients for each processor.
func BenchmarkUpdate(b *testing.B) {
	defer func(save int, log uint64) { minSaveBytes, maxLogBytes = save, log }(minSaveBytes, maxLogBytes)
	minSaveBytes, maxLogBytes = 4<<20, 64<<20
	useFullSegments(b)
	for name, viewEvery := range map[string]int64{"only": 1 << 62, "with views": 2} {
		c := newCluster(b, 3, clusterkit.Config{PartitionCount: 4}, newValues, Options{})
		c.WaitHealthy()
		var keys []string
		var primaries []*Store[values]
		for i := range 1000 {
			keys = append(keys, fmt.Sprint("key-", i))
			primaries = append(primaries, c.store(c.WaitPrimary(keys[i])))
		}
		b.Run(name, func(b *testing.B) {
			var requests atomic.Int64
			data := make([]byte, 100)
			b.SetParallelism(64)
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					n := requests.Add(1)
					i := int(n/2) % len(keys)
					var err error
					if n%viewEvery == 0 {
						err = primaries[i].View(b.Context(), keys[i], func(values) error { return nil })
					} else {
						_, err = primaries[i].Update(b.Context(), keys[i], data)
					}
					if err != nil {
						b.Error(err)
						return
					}
				}
			})
		})
	}
}
