package migration_test

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
)

// spreading returns the pending copies while b has partition 0, and gets 1 and 2. c gets 3.
func spreading() map[string][]int { return map[string][]int{"b": {1, 2}, "c": {3}} }

func TestARebalanceIncludesCompleteRunningAndQueuedCopies(t *testing.T) {
	copies := map[int]migration.Amount{0: {Bytes: 100_000}, 1: {Bytes: 50_000, Left: 150_000}}
	for name, tc := range map[string]struct {
		limit int64
		sizes map[int]uint64
		want  migration.Rebalance
	}{
		"sizes from the average copy": {want: migration.Rebalance{Total: 600_000, ETA: 45}},
		"known sizes":                 {sizes: map[int]uint64{1: 1, 2: 10_000, 3: 40_000}, want: migration.Rebalance{Total: 350_000, ETA: 20}},
		"a limit that is not reached": {limit: migration.DefaultBytesPerSecond, want: migration.Rebalance{Total: 600_000, ETA: 45}},
		"a limit that was just set":   {limit: 1000, want: migration.Rebalance{Total: 600_000, ETA: 300, Throttle: 1000}},
	} {
		tc.want.Copies, tc.want.TotalCopies, tc.want.Bytes, tc.want.Rate = 1, 4, 150_000, 10_000
		got := migration.Overall(spreading(), false, map[string]migration.Intake{"b": {Copies: copies, Rate: 10_000, Limit: tc.limit}}, tc.sizes)
		if *got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, *got, tc.want)
		}
	}
}

func TestATallyLastsUntilNoCopyIsPending(t *testing.T) {
	var tally migration.Tally
	tally.Add(0, 600, 400)
	tally.Add(0, 400, 0)
	tally.Follow(spreading)
	if got := tally.Intake(migration.Defaults()).Copies[0]; got != (migration.Amount{Bytes: 1000}) {
		t.Errorf("during the rebalance: %+v", got)
	}
	tally.Follow(func() map[string][]int { return nil })
	if got := tally.Intake(migration.Defaults()); len(got.Copies) > 0 || migration.Overall(nil, false, nil, nil) != nil {
		t.Errorf("after the rebalance: %+v", got)
	}
}
