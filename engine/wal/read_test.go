package wal

import (
	"strings"
	"testing"
)

func TestReadBrieflyLimitsTheDiskReads(t *testing.T) {
	const count = 3 * briefReads
	l, _ := mustOpen(t, Options{Dir: t.TempDir(), SegmentBytes: 1 << 20})
	var records []Record
	for lsn := uint64(1); lsn <= count; lsn++ {
		records = append(records, entry(1, 1, lsn, "scattered"), entry(2, 1, lsn, strings.Repeat("x", spanWaste)))
	}
	mustAppend(t, l, records...)
	for partition, want := range map[uint32]int{1: briefReads, 2: count} {
		entries, err := l.ReadBriefly(partition, 1, 1<<20)
		if err != nil || len(entries) != want || len(entries[want-1].Data) == 0 {
			t.Errorf("partition %d: %d entries, want %d: %v", partition, len(entries), want, err)
		}
	}
}
