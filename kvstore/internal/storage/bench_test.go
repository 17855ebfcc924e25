package storage

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// BenchmarkApply measures Apply with values of 256 bytes, for 100,000 keys in
// 16 partitions. An operation is one write, and a latency is that of a whole
// Apply.
func BenchmarkApply(b *testing.B) {
	for _, size := range []int{64, 512, 4096} {
		b.Run(fmt.Sprintf("writes=%d", size), func(b *testing.B) {
			s := mustOpen(b, Options{Dir: b.TempDir()})
			value := make([]byte, 256)
			lsn := uint64(0)
			timing.RunClients(b, 1, size, func(_, _ int) error {
				batches := make([]Batch, 16)
				for i := range size {
					lsn++
					batch := &batches[i%16]
					key := fmt.Appendf(nil, "key %06d", lsn*7919%100_000)
					batch.Partition = uint32(i % 16)
					batch.Through = partition.Position{Epoch: 1, LSN: lsn}
					batch.Writes = append(batch.Writes, Write{effect.Effect{Kind: effect.Set, Key: key, Value: value}, 1, lsn})
				}
				return s.Apply(batches)
			})
		})
	}
}

// BenchmarkGet measures a lookup of one of 100,000 keys in Badger.
func BenchmarkGet(b *testing.B) {
	s := mustOpen(b, Options{Dir: b.TempDir()})
	const keys = 100_000
	value := string(make([]byte, 256))
	for from := 0; from < keys; from += 1000 {
		var writes []Write
		for i := range 1000 {
			writes = append(writes, set(uint64(from+i+1), fmt.Sprintf("key %06d", from+i), value))
		}
		mustApply(b, s, batch(1, writes...))
	}
	for _, clients := range []int{1, 64} {
		b.Run(fmt.Sprintf("clients=%d", clients), func(b *testing.B) {
			timing.RunClients(b, clients, 1, func(_, i int) error {
				_, err := s.Get(1, fmt.Appendf(nil, "key %06d", i*7919%keys))
				return err
			})
		})
	}
}

// BenchmarkBadgerAlone copies a store with Badger to another one in the same
// process. It is the reference for BenchmarkCopy in package replica.
func BenchmarkBadgerAlone(b *testing.B) {
	for _, size := range []int{256, 4096} {
		b.Run(fmt.Sprintf("values=%d", size), func(b *testing.B) {
			// The values stay out of the value log. Otherwise Badger would copy only pointers to them.
			source := mustOpen(b, Options{Dir: b.TempDir(), ScrubBytesPerSecond: -1, LargeValue: maxLargeValue})
			value := strings.Repeat("v", size)
			items := 64 << 20 / size
			for from := 0; from < items; from += 256 {
				var writes []Write
				for i := range 256 {
					writes = append(writes, set(uint64(from+i+1), fmt.Sprintf("key %09d", from+i), value))
				}
				mustApply(b, source, batch(1, writes...))
			}
			b.SetBytes(int64(items * size))
			for b.Loop() {
				b.StopTimer()
				target := mustOpen(b, Options{Dir: b.TempDir(), ScrubBytesPerSecond: -1})
				b.StartTimer()
				txn := source.db.NewTransaction(false)
				it := txn.NewIterator(badger.IteratorOptions{Prefix: layout.Generation{Partition: 1}.AppendPrefix(nil)[:4]})
				wb := target.db.NewWriteBatch()
				for it.Rewind(); it.Valid(); it.Next() {
					v, err := it.Item().ValueCopy(nil)
					if err != nil {
						b.Fatal(err)
					}
					if err := wb.Set(it.Item().KeyCopy(nil), v); err != nil {
						b.Fatal(err)
					}
				}
				if err := wb.Flush(); err != nil {
					b.Fatal(err)
				}
				b.StopTimer()
				it.Close()
				txn.Discard()
				mustClose(b, target)
				b.StartTimer()
			}
		})
	}
}
