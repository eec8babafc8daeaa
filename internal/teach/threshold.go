package teach

import (
	"slices"

	"github.com/assay-vision/assay/internal/teach/taught"
)

const (
	// DefaultReviewShare is the share of held-out good parts that a first version may call.
	DefaultReviewShare = 0.1
	// LineReviewShare replaces it once a line has run.
	LineReviewShare = 0.05
	// LineParts is the number of the latest parts without a confirmed defect to which that share applies.
	LineParts = 300
	// MinLineParts is the number of such parts from which it applies.
	MinLineParts = 50
	// MaxReviewShare bounds a stated share. Above it, the typical good part would be called.
	MaxReviewShare = 0.5
	// MinIndependentDefects is the number of defective parts that may lift a threshold above its cap. If all 30 are
	// called, the escape rate is below 10 % at 95 % confidence (the rule of three).
	MinIndependentDefects = 30
	// justAbove keeps a value uncalled, which it would not be at the threshold itself.
	justAbove = 1.004
)

// Threshold returns the value from which a model calls an image. It is the quantile that share, 0..1, of the good
// images exceed. Only MinIndependentDefects that all lie above it lift it, and by at most half of the gap.
//
// The values are held-out scores or distances. good must not be empty. independent has one for each defective part
// that no model has selected.
func Threshold(good, independent []float64, share float64) float64 {
	limit := taught.Quantile(good, 1-share)
	// A quantile always calls the highest. Regions that each did so would together far exceed the part's share.
	if share < DefaultReviewShare && share*float64(len(good)) < 1 {
		limit = justAbove * slices.Max(good)
	}
	return Lift(limit, good, independent)
}

// Lift returns the threshold for a cap, which the independent defects may lift as Threshold describes.
func Lift(limit float64, good, independent []float64) float64 {
	if len(independent) < MinIndependentDefects {
		return limit
	}
	// Further up it would save no false call, and would miss kinds of defects that are fainter than the known ones.
	clearOfGood := 2*slices.Max(good) - taught.Quantile(good, 0.5)
	return max(limit, min((limit+slices.Min(independent))/2, clearOfGood))
}

// setThreshold sets the threshold from the held-out distances, and the classifier's floor from the threshold.
//
// The images that came after the first version were mostly chosen for scoring high. So neither the good nor the
// defective ones among them may raise it.
func (t *trainer) setThreshold(s *taught.Scorer, e evidence, good []int) {
	c := s.Classifier
	var independent []float64
	if t.independent {
		independent = t.lowestOfEachPart(t.heldOut(e, c, t.defective()))
	}
	first, _ := t.firstAndAdded(good)
	s.Threshold = min(Lift(t.capOf(e, c, first), t.heldOut(e, c, first), independent),
		Lift(t.capOf(e, c, good), t.heldOut(e, c, good), independent))
	if c != nil {
		c.Floor = s.Threshold / (grossRatio * t.capOf(e, nil, good))
	}
}

// capOf returns the threshold that the review share gives for these good images. c may be nil.
func (t *trainer) capOf(e evidence, c *taught.Classifier, good []int) float64 {
	if t.runs > 1 {
		return RegionCap(t.heldOut(e, c, good), pick(t.parts, good), t.share)
	}
	return Threshold(t.heldOut(e, c, good), nil, t.share)
}

// lowestOfEachPart reduces the values of the defective images to one for each part.
func (t *trainer) lowestOfEachPart(values []float64) (lowest []float64) {
	byPart := map[int][]float64{}
	for k, i := range t.defective() {
		byPart[t.parts[i]] = append(byPart[t.parts[i]], values[k])
	}
	for _, of := range byPart {
		lowest = append(lowest, slices.Min(of))
	}
	return lowest
}
