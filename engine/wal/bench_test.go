package wal

import (
	"fmt"
	"testing"
)

// BenchmarkAppend measures durable appends on the real disk.
func BenchmarkAppend(b *testing.B) {
	for _, shape := range []struct{ records, size int }{{1, 256}, {64, 256}, {512, 256}, {16, 64 << 10}} {
		b.Run(fmt.Sprintf("records=%d/size=%d", shape.records, shape.size), func(b *testing.B) {
			l, _, err := Open(Options{Dir: b.TempDir()})
			if err != nil {
				b.Fatal(err)
			}
			batch := make([]Record, shape.records)
			data := make([]byte, shape.size)
			b.SetBytes(int64(shape.records * shape.size))
			for lsn := uint64(1); b.Loop(); lsn++ {
				for i := range batch {
					batch[i] = EntryRecord(uint32(i), Entry{1, lsn, data})
				}
				if err := l.Append(batch); err != nil {
					b.Fatal(err)
				}
				for i := range batch {
					l.Applied(uint32(i), lsn)
				}
			}
			if err := l.Close(); err != nil {
				b.Fatal(err)
			}
		})
	}
}
