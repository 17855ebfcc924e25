package replication

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// Partitions 1 and 2 catch up from a slow disk, while clients write to partition 3.
func TestCatchingUpDelaysOtherPartitionsByOneRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads []uint32
		src := newSource()
		src.onDisk = map[uint32]bool{1: true, 2: true}
		src.asked = func(part uint32, mayWait bool) {
			if mayWait && src.onDisk[part] {
				reads = append(reads, part)
				<-time.After(2 * time.Millisecond)
			}
		}
		for round := range uint64(20) {
			src.put(numbered(1, round), numbered(2, round))
		}
		s := &Sender{to: beta, source: src, marked: map[uint32]struct{}{}}
		s.keep(1, 2)
		for frame := range 4 {
			src.put(numbered(3, 0))
			s.keep(3)
			if left := s.gather(true); !left || len(src.messages[3]) > 0 || len(reads) != frame+1 {
				t.Fatalf("after frame %d, %d writes wait, and the reads were for %v", frame, len(src.messages[3]), reads)
			}
		}
		if want := []uint32{1, 2, 1, 2}; !slices.Equal(reads, want) {
			t.Errorf("the reads were for %v, want %v", reads, want)
		}

		reads = nil
		s.writeTime = 20 * time.Millisecond
		if s.gather(true); len(reads) != 10 {
			t.Errorf("a frame on a slow link has %d reads, want 10", len(reads))
		}
	})
}
