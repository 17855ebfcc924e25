package compare

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestIntervalCoversTheTrueRatioDespiteDrift(t *testing.T) {
	const (
		trueRatio = 0.9
		trials    = 4000
	)
	random := rand.New(rand.NewPCG(1, 1))
	noise := func(size float64) float64 { return math.Exp(size * random.NormFloat64()) }
	for _, pairs := range []int{2, 4, 10, 30} {
		covered := 0
		for range trials {
			var baseline, candidate []float64
			for range pairs {
				machineSpeed := noise(0.2)
				baseline = append(baseline, machineSpeed*noise(0.05))
				candidate = append(candidate, machineSpeed*noise(0.05)*trueRatio)
			}
			if e := estimateRatio(baseline, candidate); e.low <= trueRatio && trueRatio <= e.high {
				covered++
			}
		}
		if share := float64(covered) / trials; math.Abs(share-0.95) > 0.01 {
			t.Errorf("with %d pairs, %.3f of the intervals cover the true ratio, want 0.95", pairs, share)
		}
	}
}

func TestOneStalledRunDoesNotHideARegression(t *testing.T) {
	baseline := slices.Repeat([]float64{100, 102}, 5)
	candidate := slices.Repeat([]float64{90}, 10)
	baseline[0] = 40
	if e := estimateRatio(baseline, candidate); e.low < 0.87 || e.high > 0.91 {
		t.Errorf("the estimate is %+v, want about 0.89", e)
	}
}

func TestVerdictClaimsOnlyWhatTheIntervalShows(t *testing.T) {
	for _, tc := range []struct {
		low, high      float64
		higherIsBetter bool
		want           string
	}{
		{0.97, 1.03, true, "same within 5 %"},
		{0.94, 1.01, true, "inconclusive"},
		{0.99, 1.06, true, "inconclusive"},
		{0.96, 0.99, true, "WORSE by less than 5 %"},
		{0.92, 0.98, true, "WORSE"},
		{0.85, 0.90, true, "WORSE by more than 5 %"},
		{0.85, 0.90, false, "better by more than 5 %"},
		{1.10, 1.20, false, "WORSE by more than 5 %"},
		{1.02, 1.20, true, "better"},
	} {
		e := ratioEstimate{mean: math.Sqrt(tc.low * tc.high), low: tc.low, high: tc.high}
		if got, _, _ := strings.Cut(e.verdict(tc.higherIsBetter), ":"); got != tc.want {
			t.Errorf("%+v: the verdict is %q", tc, got)
		}
	}
}
