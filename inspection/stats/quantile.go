package stats

import (
	"cmp"
	"math"
)

// Quantile returns the q-quantile (0 to 1) of values that are sorted in ascending order. It uses the nearest-rank
// method, so the result is one of the values. Without values it returns zero.
func Quantile[T cmp.Ordered](sorted []T, q float64) T {
	if len(sorted) == 0 {
		var zero T
		return zero
	}
	rank := int(math.Ceil(q * float64(len(sorted))))
	return sorted[min(max(rank, 1), len(sorted))-1]
}
