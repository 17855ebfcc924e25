package replica

import (
	"slices"
	"testing"
	"time"
)

func TestLogIsShortenedAfterMostDataAreGone(t *testing.T) {
	for name, tc := range map[string]struct {
		mib  []int64
		want []int // the samples at which the log is shortened
	}{
		"all is deleted":     {[]int64{100, 40, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, []int{6}},
		"deletions go on":    {[]int64{100, 45, 40, 35, 30, 25, 20, 15}, nil},
		"a third is deleted": {[]int64{100, 66, 66, 66, 66, 66, 66, 66}, nil},
		"a small store":      {[]int64{10, 0, 0, 0, 0, 0, 0, 0}, nil},
		"the data come back": {[]int64{100, 10, 10, 10, 90, 10, 10, 10}, nil},
	} {
		var loss dataLoss
		var got []int
		for i, size := range tc.mib {
			if loss.observe(time.Unix(0, 0).Add(time.Duration(i)*sizeEvery), size<<20) {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: at %v, want %v", name, got, tc.want)
		}
	}
}
