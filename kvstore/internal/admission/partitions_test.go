package admission

import "testing"

func TestStalledPartitionsLeaveRoomForOthers(t *testing.T) {
	const size = 1 << 20
	const maxUnderWay = 256 << 20
	b := Partitions{limit: maxUnderWay}
	taken := map[int]int{}
	for part := range 5 {
		for b.Take(part, size) {
			taken[part]++
		}
		if taken[part] == 0 || b.total >= maxUnderWay {
			t.Fatalf("the partitions have taken %v MiB", taken)
		}
	}
	for part, n := range taken {
		b.Give(part, n*size)
	}
	if !b.Take(0, maxUnderWay/2) {
		t.Error("memory that was given back is not free")
	}
}
