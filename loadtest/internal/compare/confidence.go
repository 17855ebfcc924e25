package compare

import (
	"math"
	"slices"
)

// relevantChange is the smallest change that a paired comparison should detect.
const relevantChange = 0.05

// ratioEstimate is the trimmed geometric mean of some ratios, with its 95 % confidence interval.
type ratioEstimate struct{ mean, low, high float64 }

// estimateRatio estimates candidate/baseline from at least two pairs of positive measurements.
//
// One stall of the machine can halve the throughput of a short run. So the mean leaves out the highest
// and the lowest tenth of the ratios. The interval is Yuen's t interval for a trimmed mean, on the
// logarithms of the ratios.
func estimateRatio(baseline, candidate []float64) ratioEstimate {
	logs := make([]float64, len(baseline))
	for i := range logs {
		logs[i] = math.Log(candidate[i] / baseline[i])
	}
	slices.Sort(logs)
	trimmed := len(logs) / 10
	kept := logs[trimmed : len(logs)-trimmed]
	mean := math.Exp(arithmeticMean(kept))

	// The variance is winsorized: each trimmed value counts as the nearest kept one.
	for i := range trimmed {
		logs[i] = kept[0]
		logs[len(logs)-1-i] = kept[len(kept)-1]
	}
	degreesOfFreedom := len(kept) - 1
	variance := squaredDeviations(logs) / float64(degreesOfFreedom)
	standardError := math.Sqrt(variance / float64(len(kept)))
	margin := math.Exp(studentT(degreesOfFreedom) * standardError)
	return ratioEstimate{mean: mean, low: mean / margin, high: mean * margin}
}

func arithmeticMean(values []float64) float64 {
	var sum float64
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

// squaredDeviations returns the sum of the squared distances of the values from their mean.
func squaredDeviations(values []float64) float64 {
	mean := arithmeticMean(values)
	var sum float64
	for _, v := range values {
		sum += (v - mean) * (v - mean)
	}
	return sum
}

// studentT returns the 97.5th percentile of Student's t distribution, to within 0.002.
func studentT(degreesOfFreedom int) float64 {
	table := []float64{12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365}
	if degreesOfFreedom <= len(table) {
		return table[degreesOfFreedom-1]
	}
	n := float64(degreesOfFreedom)
	return 1.96 + 2.4/n + 3/(n*n)
}

// verdict says what the interval shows. An interval that includes both no change and a change of
// [relevantChange] is inconclusive.
func (e ratioEstimate) verdict(higherIsBetter bool) string {
	small := e.low > 1-relevantChange && e.high < 1+relevantChange
	if e.low <= 1 && e.high >= 1 {
		if small {
			return "same within 5 %"
		}
		return "inconclusive: too wide to show 5 %, use more --pairs"
	}
	direction := "WORSE"
	if (e.mean > 1) == higherIsBetter {
		direction = "better"
	}
	switch {
	case small:
		return direction + " by less than 5 %"
	case e.high < 1-relevantChange || e.low > 1+relevantChange:
		return direction + " by more than 5 %"
	default:
		return direction
	}
}
