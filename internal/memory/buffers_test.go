package memory

import "testing"

func TestOnlyTheHardLimitLowersTheBuffers(t *testing.T) {
	for _, tc := range []struct{ budget, hard, want int64 }{
		{256, 256, 64}, {512, 512, 160}, {704, 704, 256}, {256, 1024, 256}, {256, 0, 256},
	} {
		if got := Budget(tc.budget<<20).Buffers(Limits{Hard: tc.hard << 20}).Limit() >> 20; int64(got) != tc.want {
			t.Errorf("%+v: got %d MiB", tc, got)
		}
	}
}
