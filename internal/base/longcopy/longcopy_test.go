package longcopy

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAppendIsLikeTheBuiltInOne(t *testing.T) {
	data := make([]byte, 3*stepBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	lengths := []int{0, 1, stepBytes, stepBytes + 1, 2 * stepBytes, len(data)}
	for _, before := range lengths {
		for _, added := range lengths {
			head := slices.Clip(data[:before])
			tail := data[len(data)-added:]
			want := slices.Concat(head, tail)
			if !bytes.Equal(Append(head, tail), want) || !bytes.Equal(Append(head, string(tail)), want) {
				t.Errorf("%d bytes after %d are wrong", added, before)
			}
		}
	}
}

func TestAppendUsesTheRoomThatIsThere(t *testing.T) {
	room := make([]byte, 1, 3*stepBytes)
	if got := Append(room, make([]byte, cap(room)-1)); &got[0] != &room[0] {
		t.Error("it has allocated memory")
	}
}

func TestManySmallGrowthsCopyRarely(t *testing.T) {
	allocations := testing.AllocsPerRun(1, func() {
		b := make([]byte, stepBytes)
		for range stepBytes {
			b = append(Grow(b, 1), 0)
		}
	})
	if allocations > 10 {
		t.Errorf("%v allocations", allocations)
	}
}
