package taught

import (
	"cmp"
	"math"
	"slices"
)

const (
	// shrinkage regularises the covariance: this share of the mean variance is added to its diagonal. Without it, the
	// head overfits directions in which a few good images happen not to vary.
	shrinkage = 0.5
	// maxCovariancePatches bounds the work for the covariance. Beyond it, patches are sampled evenly.
	maxCovariancePatches = 20_000
)

// Head is a linear classifier of patches. Its term is max(Weights·x + Bias, 0). It is never negative, so being unlike
// the known defects cannot lower a patch's distance.
type Head struct {
	Weights []float32
	Bias    float64
}

// DefectPatches returns the third of a box's patches with the highest distances: the rest is mostly good surface.
func DefectPatches(box []int, distances []float64) []int {
	sorted := slices.SortedStableFunc(
		slices.Values(box),
		func(a, b int) int { return cmp.Compare(distances[b], distances[a]) },
	)
	return sorted[:(len(box)+2)/3]
}

// FitHead separates defective patches from good ones by linear discriminant analysis (LDA). Neither may be empty. Over
// the good patches, Weights·x + Bias has the mean 0 and the standard deviation spread.
func FitHead(good, defects [][]float32, spread float64) *Head {
	centre := meanOf(good)
	direction := meanOf(defects)
	for i := range direction {
		direction[i] -= centre[i]
	}
	solveCholesky(covariance(good, centre), direction)
	scores := make([]float64, len(good))
	for i, x := range good {
		scores[i] = dot(direction, x)
	}
	gain := spread / max(StdDev(scores), 1e-12)
	h := &Head{Bias: -gain * dot(direction, centre)}
	for _, w := range direction {
		h.Weights = append(h.Weights, float32(gain*w))
	}
	return h
}

// Term returns what the head adds to the distance of a patch.
func (h *Head) Term(patch []float32) float64 {
	return max(dot(h.Weights, patch)+h.Bias, 0)
}

// StdDev returns the standard deviation.
func StdDev(values []float64) float64 {
	n := float64(len(values))
	mean := 0.0
	sum := 0.0
	for _, v := range values {
		mean += v / n
	}
	for _, v := range values {
		sum += (v - mean) * (v - mean)
	}
	return math.Sqrt(sum / n)
}

func meanOf(patches [][]float32) []float64 {
	mean := make([]float64, len(patches[0]))
	for _, x := range patches {
		for i, v := range x {
			mean[i] += float64(v) / float64(len(patches))
		}
	}
	return mean
}

// covariance returns the lower triangle of the shrunk covariance, up to a factor. It is positive definite.
func covariance(patches [][]float32, mean []float64) [][]float64 {
	c := make([][]float64, len(mean))
	centred := make([]float64, len(mean))
	for i := range c {
		c[i] = make([]float64, i+1)
	}
	count := min(len(patches), maxCovariancePatches)
	for k := range count {
		for i, v := range patches[k*len(patches)/count] {
			d, row := float64(v)-mean[i], c[i]
			centred[i] = d
			for j, other := range centred[:len(row)] {
				row[j] += d * other
			}
		}
	}
	trace := 1e-12
	for i := range c {
		trace += c[i][i]
	}
	for i := range c {
		c[i][i] += shrinkage * trace / float64(len(c))
	}
	return c
}

// solveCholesky replaces b by the solution of a·x = b, and the lower triangle a by its Cholesky factor.
func solveCholesky(a [][]float64, b []float64) {
	for i, row := range a {
		for j := range i {
			row[j] = (row[j] - dot(row[:j], a[j])) / a[j][j]
		}
		row[i] = math.Sqrt(row[i] - dot(row[:i], row))
		b[i] = (b[i] - dot(row[:i], b)) / row[i]
	}
	for i, row := range slices.Backward(a) {
		b[i] /= row[i]
		for j := range i {
			b[j] -= row[j] * b[i]
		}
	}
}

// dot returns the dot product of a and the first len(a) elements of b.
func dot[A, B float32 | float64](a []A, b []B) (sum float64) {
	for i, v := range a {
		sum += float64(v) * float64(b[i])
	}
	return sum
}
