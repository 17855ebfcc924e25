package partition

import (
	"slices"
	"testing"
)

func TestDropFirstKeepsTheRestAndFreesABurst(t *testing.T) {
	for _, length := range []int{0, 1, maxKept, maxKept + 1, 5 * maxKept} {
		for n := range length + 1 {
			s := make([]int, length)
			for i := range s {
				s[i] = i + 1
			}
			want := slices.Clone(s[n:])
			got := DropFirst(s, n)
			if !slices.Equal(got, want) {
				t.Fatalf("without %d of %d elements: %v", n, length, got)
			}
			if kept := cap(Emptied(got)); kept > maxKept {
				t.Fatalf("an empty slice keeps a capacity of %d", kept)
			}
		}
	}
}

func TestAShortQueueAllocatesOnce(t *testing.T) {
	var queue []int
	allocations := testing.AllocsPerRun(100, func() {
		queue = append(queue, 1, 2, 3)
		queue = Emptied(DropFirst(queue, 2))
	})
	if allocations > 0 {
		t.Errorf("each batch takes %v allocations", allocations)
	}
}
