package graph

import (
	"cmp"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// Distances returns, for each patch of training image number `own`, the cosine distance to the closest patch in any
// other training image.
//
// nearest is a row-major matrix with one row per patch and one column per training image. Each entry is the patch's
// highest cosine similarity to that image.
func Distances(nearest []float32, images, own int) []float64 {
	out := make([]float64, len(nearest)/images)
	for i := range out {
		best := float32(-1)
		for p := range images {
			if p != own {
				best = max(best, nearest[i*images+p])
			}
		}
		out[i] = max(1-float64(best), 0)
	}
	return out
}

// Distance returns an image's anomaly distance at the scale s: the mean of the highest of its patches' distances.
func (s Size) Distance(patches []float64) float64 {
	worst := slices.Sorted(slices.Values(patches))[len(patches)-s.topK(len(patches)):]
	sum := 0.0
	for _, d := range worst {
		sum += d
	}
	return sum / float64(len(worst))
}

// ScoreOf maps a distance to a score between 0 and 1, where the threshold maps to 0.5.
func ScoreOf(distance, threshold float64) float64 {
	return distance / (distance + threshold)
}

// topK returns how many of an image's most anomalous patches determine its score. This is 1 % of the patches, but at
// least one. The finer scale is meant for small defects, so it takes only 0.6 %, which is 6 of 1,024 patches.
func (s Size) topK(patches int) int {
	perMille := 10
	if s.IsFinerScale() {
		perMille = 6
	}
	return max((patches*perMille+500)/1000, 1)
}

// BankWeight returns the weight of a feature map: 1 over the median distance of the good images. Weighting puts all
// feature maps on the same scale, so that their distances can be averaged.
func BankWeight(distances []float64) float64 {
	return 1 / max(vision.Median(distances), minThreshold)
}

// Spread returns the median, and a standard deviation estimated from the median absolute deviation. Both are robust to
// a few wrong labels.
func Spread(values []float64) (centre, deviation float64) {
	const madToDeviation = 1.4826
	centre = vision.Median(values)
	var deviations []float64
	for _, v := range values {
		deviations = append(deviations, math.Abs(v-centre))
	}
	return centre, madToDeviation * vision.Median(deviations)
}

// AUROC returns the area under the ROC curve. This is the fraction of all (good, defective) pairs in which the
// defective value is higher. Ties count half.
func AUROC(good, defective []float64) float64 {
	halves := 0
	for _, d := range defective {
		for _, g := range good {
			halves += 1 + cmp.Compare(d, g)
		}
	}
	return float64(halves) / float64(2*len(good)*len(defective))
}
