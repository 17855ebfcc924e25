package timing

import (
	"iter"
	"math"
	"slices"
)

// Alternate yields each side once in each round, with the number of the round from 0. Every second
// round has the reverse order: AB, BA, AB. So no side always runs first, or always after the same one.
func Alternate[Side any](rounds int, sides ...Side) iter.Seq2[int, Side] {
	return func(yield func(int, Side) bool) {
		order := slices.Clone(sides)
		for round := range rounds {
			for _, side := range order {
				if !yield(round, side) {
					return
				}
			}
			slices.Reverse(order)
		}
	}
}

// Median returns the median of at least one value.
func Median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// Quantile returns the value that is nearest to the quantile q, which is from 0 to 1.
// It needs at least one value.
func Quantile(values []float64, q float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return sorted[int(math.Round(q*float64(len(sorted)-1)))]
}
