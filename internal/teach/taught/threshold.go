package taught

import (
	"math"
	"slices"
)

// thresholdQuantile is the share of good images that score below 0.5. It is below 1, because a single outlier would
// otherwise raise the threshold above most defects.
const thresholdQuantile = 0.9

// Distances returns the leave-one-out nearest-neighbour cosine distance of each patch of an image. nearest is [patches,
// images]: each patch's highest cosine with each training image. own is the index of this image, which is skipped.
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

// Distance returns an image's distance: the mean of the top 1 % of its patch distances.
func Distance(patches []float64) float64 {
	worst := slices.Sorted(slices.Values(patches))[len(patches)-TopK(len(patches)):]
	sum := 0.0
	for _, d := range worst {
		sum += d
	}
	return sum / float64(len(worst))
}

// Threshold returns the 90th percentile of the good images' distances, with linear interpolation.
func Threshold(distances []float64) float64 {
	sorted := slices.Sorted(slices.Values(distances))
	at := thresholdQuantile * float64(len(sorted)-1)
	low := int(math.Floor(at))
	high := min(low+1, len(sorted)-1)
	return sorted[low] + (at-float64(low))*(sorted[high]-sorted[low])
}

// ScoreOf is the score that a model with this threshold gives a distance.
func ScoreOf(distance, threshold float64) float64 {
	return distance / (distance + threshold)
}

// TopK returns how many of the highest patch distances are averaged for an image's score: 1 %, at least one.
func TopK(patches int) int { return max((patches+50)/100, 1) }

// BankWeight scales a backbone's distances so that the median good image has 1. Backbones can then be averaged.
func BankWeight(distances []float64) float64 {
	return 1 / max(median(distances), minThreshold)
}
