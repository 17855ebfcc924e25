package binaryapi

import "testing"

func TestStalledPartitionsLeaveRoomForOthers(t *testing.T) {
	const size = 1 << 20
	const maxUnderWay = 256 << 20
	b := budget{limit: maxUnderWay}
	taken := map[int]int{}
	for part := range 5 {
		for b.take(part, size) {
			taken[part]++
		}
		if taken[part] == 0 || b.total >= maxUnderWay {
			t.Fatalf("the partitions have taken %v MiB", taken)
		}
	}
	for part, n := range taken {
		b.give(part, n*size)
	}
	if !b.take(0, maxUnderWay/2) {
		t.Error("memory that was given back is not free")
	}
}
