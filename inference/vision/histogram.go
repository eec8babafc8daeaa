package vision

import "slices"

// Histogram has the number of pixels of each grey level.
type Histogram [256]float64

// HistogramOf counts the given grey values.
func HistogramOf(values []uint8) *Histogram {
	var h Histogram
	for _, v := range values {
		h[v]++
	}
	return &h
}

// Quantile returns the grey level at the given quantile, from 0 to 1.
func (h *Histogram) Quantile(share float64) uint8 {
	var all, seen float64
	for _, n := range h {
		all += n
	}
	for v, n := range h {
		if seen += n; seen >= share*all {
			return uint8(v)
		}
	}
	return 0
}

// Otsu divides the pixels into a dark and a bright group by Otsu's method (1979). It returns the highest grey value of
// the dark group, and the mean of each group. All three are 0 if the pixels have only one grey level.
func (h *Histogram) Otsu() (threshold uint8, darkMean, brightMean float64) {
	var all, sum float64
	for v, n := range h {
		all += n
		sum += n * float64(v)
	}
	var dark, darkSum, best float64
	for v, n := range h {
		dark += n
		darkSum += n * float64(v)
		// If there are no dark or no bright pixels, gap is NaN. The comparison below is then false, so this threshold
		// is skipped.
		gap := (sum-darkSum)/(all-dark) - darkSum/dark
		if variance := dark * (all - dark) * gap * gap; variance > best {
			best = variance
			threshold = uint8(v)
			darkMean = darkSum / dark
			brightMean = darkMean + gap
		}
	}
	return threshold, darkMean, brightMean
}

// Rank is a rule for the position of the quantile q among n sorted values. The rules differ by at most one position,
// which matters only because the limits in existing recipes and models were set with them. New code uses Quantile.
type Rank int

// The first three rules have the names that NumPy gives them.
const (
	Nearest Rank = iota // q*(n-1), rounded to the nearest position
	Lower               // q*(n-1), rounded down
	Linear              // q*(n-1), interpolated between the two nearest values
	Binned              // q*n, rounded down, so that each value stands for an equal range of q
)

// Quantile returns the value that is nearest to the quantile q, from 0 to 1. The slice must not be empty.
func Quantile(values []float64, q float64) float64 { return Nearest.Quantile(values, q) }

// Median returns the middle value, or the higher of the two middle values. The slice must not be empty.
func Median(values []float64) float64 { return Quantile(values, 0.5) }

// Quantile returns the quantile q, from 0 to 1, by the rule r. The slice must not be empty, and is not changed.
func (r Rank) Quantile(values []float64, q float64) float64 {
	return r.QuantileInPlace(slices.Clone(values), q)
}

// QuantileInPlace is like Quantile, but sorts the values themselves to save an allocation.
func (r Rank) QuantileInPlace(values []float64, q float64) float64 {
	slices.Sort(values)
	last := len(values) - 1
	at := q * float64(last)
	switch low := int(at); r {
	case Lower:
		return values[low]
	case Linear:
		return values[low] + (at-float64(low))*(values[min(low+1, last)]-values[low])
	case Binned:
		return values[min(int(q*float64(len(values))), last)]
	default:
		return values[int(at+0.5)]
	}
}
