package memory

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
			if !bytes.Equal(AppendLong(head, tail), want) || !bytes.Equal(AppendLong(head, string(tail)), want) {
				t.Errorf("%d bytes after %d are wrong", added, before)
			}
		}
	}
}

func TestAppendUsesTheRoomThatIsThere(t *testing.T) {
	room := make([]byte, 1, 3*stepBytes)
	if got := AppendLong(room, make([]byte, cap(room)-1)); &got[0] != &room[0] {
		t.Error("it has allocated memory")
	}
}

func TestManySmallGrowthsCopyRarely(t *testing.T) {
	b := make([]byte, stepBytes)
	copies := 0
	for range stepBytes {
		grown := GrowLong(b, 1)
		if cap(grown) != cap(b) {
			copies++
		}
		b = grown[:len(b)+1]
	}
	if copies != 4 { // four quarters double the size
		t.Errorf("%d copies", copies)
	}
}
