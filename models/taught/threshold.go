package taught

import (
	"math"
	"slices"
)

// usual is the share of good pictures that shall score below 0.5. Not all of them: one odd picture among them would
// then hide most defects.
const usual = 0.9

// Distances says how unlike the good pictures each place of one is. nearest is the output of Compare: for each place,
// its cosine to the most similar one of each remembered picture. own is which of them is this picture itself, which
// does not count.
func Distances(nearest []float32, pictures, own int) []float64 {
	out := make([]float64, len(nearest)/pictures)
	for i := range out {
		best := float32(-1)
		for p := range pictures {
			if p != own {
				best = max(best, nearest[i*pictures+p])
			}
		}
		out[i] = max(1-float64(best), 0)
	}
	return out
}

// Distance is the picture's, of those of its places: the mean of the worst hundredth.
func Distance(places []float64) float64 {
	worst := slices.Sorted(slices.Values(places))[len(places)-Worst(len(places)):]
	sum := 0.0
	for _, d := range worst {
		sum += d
	}
	return sum / float64(len(worst))
}

// Threshold is the distance below which nine of ten good pictures lie, between two of them by linear interpolation.
func Threshold(distances []float64) float64 {
	sorted := slices.Sorted(slices.Values(distances))
	at := usual * float64(len(sorted)-1)
	low := int(math.Floor(at))
	high := min(low+1, len(sorted)-1)
	return sorted[low] + (at-float64(low))*(sorted[high]-sorted[low])
}

// ScoreOf is the score that a model with this threshold gives a distance.
func ScoreOf(distance, threshold float64) float64 { return distance / (distance + threshold) }
