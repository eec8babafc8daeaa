package eval

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// ROCPoint is the false and the true positive rate at the threshold Score.
type ROCPoint struct{ Score, FPR, TPR float64 }

// ROC is a receiver operating characteristic curve. Its points are ordered by decreasing score, starting at (0, 0) with
// a score of +Inf.
type ROC struct {
	Points []ROCPoint
	// AUC is the area under the curve. It equals the probability that an anomalous sample scores above a normal one,
	// with ties counting half.
	AUC float64
}

// NewROC computes the ROC curve and its area from the scores of normal and anomalous samples. No score may be NaN. The
// area is NaN if either slice is empty.
func NewROC(normal, anomalous []float64) ROC {
	n := slices.Sorted(slices.Values(normal))
	a := slices.Sorted(slices.Values(anomalous))
	r := ROC{Points: []ROCPoint{{Score: math.Inf(1)}}, AUC: math.NaN()}
	if len(n) == 0 || len(a) == 0 {
		return r
	}
	i := len(n)
	j := len(a)
	area := 0.0
	for i > 0 || j > 0 {
		score := math.Inf(-1)
		if i > 0 {
			score = n[i-1]
		}
		if j > 0 {
			score = max(score, a[j-1])
		}
		before := i
		positivesAbove := len(a) - j
		for i > 0 && n[i-1] == score {
			i--
		}
		for j > 0 && a[j-1] == score {
			j--
		}
		area += float64(before-i) * float64(positivesAbove+len(a)-j) / 2
		r.Points = append(r.Points,
			ROCPoint{score, float64(len(n)-i) / float64(len(n)), float64(len(a)-j) / float64(len(a))})
	}
	r.AUC = area / float64(len(n)) / float64(len(a))
	return r
}

// histogramBins is the number of bins of a Histogram.
const histogramBins = 1 << 16

// Histogram counts pixels by score in a fixed number of equal bins, so that memory use does not depend on the size of
// the data set.
type Histogram struct {
	low, high         float64
	normal, anomalous []uint64
	// regions is like `anomalous`, but gives small and large defects equal weight: each pixel of a defect with n pixels
	// counts as 1/n.
	regions []float64
	defects int
}

// NewHistogram returns a histogram for scores from low to high. Other scores are clamped.
func NewHistogram(low, high float64) *Histogram {
	return &Histogram{
		low:       low,
		high:      high,
		normal:    make([]uint64, histogramBins),
		anomalous: make([]uint64, histogramBins),
		regions:   make([]float64, histogramBins),
	}
}

func (h *Histogram) bin(score float64) int {
	if h.high <= h.low {
		return 0
	}
	return int(min(max((score-h.low)/(h.high-h.low)*histogramBins, 0), histogramBins-1))
}

// Add adds one image's pixels. scores and mask are in row-major order with the given width. mask marks the anomalous
// pixels, and may be nil.
func (h *Histogram) Add(scores []float64, mask []bool, width int) {
	weights := make([]float64, len(mask))
	if len(mask) > 0 {
		for _, defect := range (vision.Bitmap{W: width, H: len(mask) / width, Set: mask}).Region().Components8() {
			vision.Paint(weights, width, defect, 1/defect.Area())
			h.defects++
		}
	}
	for i, s := range scores {
		l := h.bin(s)
		if mask == nil || !mask[i] {
			h.normal[l]++
			continue
		}
		h.anomalous[l]++
		h.regions[l] += weights[i]
	}
}

// Merge adds the counts of o, which must cover the same score range.
func (h *Histogram) Merge(o *Histogram) {
	for i := range h.normal {
		h.normal[i] += o.normal[i]
		h.anomalous[i] += o.anomalous[i]
		h.regions[i] += o.regions[i]
	}
	h.defects += o.defects
}

// Bins returns the number of bins.
func (h *Histogram) Bins() int { return len(h.normal) }

// Defects returns the number of defects (8-connected components) in the masks.
func (h *Histogram) Defects() int { return h.defects }

// ROC returns the pixel-level curve. Scores in one bin count as ties, so the exact AUC is within maxError of r.AUC.
func (h *Histogram) ROC() (r ROC, maxError float64) {
	r = ROC{Points: []ROCPoint{{Score: math.Inf(1)}}, AUC: math.NaN()}
	n := float64(total(h.normal))
	a := float64(total(h.anomalous))
	if n == 0 || a == 0 {
		return r, math.NaN()
	}
	area := 0.0
	seenN := 0.0
	seenA := 0.0
	for l := len(h.normal) - 1; l >= 0; l-- {
		hn := float64(h.normal[l])
		ha := float64(h.anomalous[l])
		if hn == 0 && ha == 0 {
			continue
		}
		area += hn * (seenA + ha/2)
		maxError += hn * ha / 2
		seenN = seenN + hn
		seenA = seenA + ha
		score := h.low + (h.high-h.low)*float64(l)/float64(len(h.normal))
		r.Points = append(r.Points, ROCPoint{score, seenN / n, seenA / a})
	}
	r.AUC = area / n / a
	return r, maxError / n / a
}

// auproMaxFPR is the false positive rate up to which AUPRO integrates, as in MVTec AD's own evaluation.
const auproMaxFPR = 0.3

// AUPRO is the normalised area under the per-region overlap curve, for false positive rates from 0 to 0.3. Small
// defects count as much as large ones. It is NaN without defects or normal pixels.
func (h *Histogram) AUPRO() float64 {
	n := float64(total(h.normal))
	if n == 0 || h.defects == 0 {
		return math.NaN()
	}
	area := 0.0
	x := 0.0
	y := 0.0
	seen := 0.0
	for l := len(h.normal) - 1; l >= 0 && x < auproMaxFPR; l-- {
		seen += float64(h.normal[l])
		nextX := seen / n
		nextY := y + h.regions[l]/float64(h.defects)
		if nextX > auproMaxFPR {
			nextY = y + (nextY-y)*(auproMaxFPR-x)/(nextX-x)
			nextX = auproMaxFPR
		}
		area += (nextX - x) * (y + nextY) / 2
		x = nextX
		y = nextY
	}
	return area / auproMaxFPR
}

func total(xs []uint64) uint64 {
	sum := uint64(0)
	for _, x := range xs {
		sum += x
	}
	return sum
}
