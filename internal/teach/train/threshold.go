package train

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/internal/teach/graph"
)

const (
	// DefaultReviewShare is the fraction of good parts that a newly taught model is allowed to send to review.
	// Cross-validation finds the threshold that gives this fraction.
	DefaultReviewShare = 0.1
	// LineReviewShare is the fraction of good parts that a model may send to review. It replaces DefaultReviewShare
	// once there is enough production data, or if the model is taught from ManyTaughtParts.
	LineReviewShare = 0.05
	// ManyTaughtParts is the number of good parts from which cross-validation can estimate the threshold for
	// LineReviewShare. Seven or eight of 150 parts lie above that threshold.
	ManyTaughtParts = 150
	// LineParts is the sample size for measuring how often good parts get REVIEW. The sample consists of recent
	// production parts, excluding those confirmed as bad.
	LineParts = 300
	// MinLineParts is the number of production parts needed before LineReviewShare applies.
	MinLineParts = 50
	// MaxReviewShare is the largest fraction of good parts that a user may choose to send to review. Any more would be
	// the majority of them.
	MaxReviewShare = 0.5
	// MinIndependentDefects is how many bad parts are needed as evidence that a threshold can safely be raised. If the
	// model finds all 30, its miss rate is below 10 % with 95 % confidence.
	MinIndependentDefects = 30
	// Multiplying a score by justAbove gives a threshold that the score just passes. The score itself would not do,
	// because reaching the threshold counts as a defect.
	justAbove = 1.004
)

// DefaultShareFor returns the review share of a model that was first taught from the given number of good physical
// parts. It applies if the user has stated no share, until the line has seen MinLineParts.
func DefaultShareFor(taughtParts int) float64 {
	if taughtParts >= ManyTaughtParts {
		return LineReviewShare
	}
	return DefaultReviewShare
}

// setShare sets t.share from the review share that the user has stated, or else from the number of good parts. Parts
// with GoodImage.Added set do not count, because they are not a random sample.
func (t *trainer) setShare(good []int) {
	first, _ := t.firstAndAdded(good)
	t.share = cmp.Or(t.statedShare, DefaultShareFor(distinct(pick(t.parts, first)))) / float64(t.runs)
}

// Threshold returns the score at which a model starts to report defects. It starts from the score that flags the
// fraction `share` of the good images. If `independent` has at least MinIndependentDefects scores, all of them higher,
// the threshold is raised at most halfway to the lowest.
//
// `good` contains the scores of good images, and must not be empty. `independent` has one score per bad part that was
// found without a model's help. All scores must be cross-validated.
func Threshold(good, independent []float64, share float64) float64 {
	limit := vision.Linear.Quantile(good, 1-share)
	// With few images, the quantile is too low. For example, with 20 images and a share of 1%, it would still flag the
	// top one, which is 5%. That adds up over many regions, so put the threshold above every good score.
	if share < DefaultReviewShare && share*float64(len(good)) < 1 {
		limit = justAbove * slices.Max(good)
	}
	return Lift(limit, good, independent)
}

// Lift returns a threshold above `limit` if the bad parts all score high enough to make that safe, and otherwise
// returns limit. `independent` contains the bad parts' scores, of which at least MinIndependentDefects are needed. The
// result is at most halfway from limit to the lowest of these scores.
func Lift(limit float64, good, independent []float64) float64 {
	if len(independent) < MinIndependentDefects {
		return limit
	}
	// Raise the threshold only until it is well above all good images. A higher threshold would gain nothing, and could
	// miss fainter defects.
	clearOfGood := 2*slices.Max(good) - vision.Linear.Quantile(good, 0.5)
	return max(limit, min((limit+slices.Min(independent))/2, clearOfGood))
}

// threshold chooses a threshold from the cross-validated scores. The defect head c may be nil.
//
// Good images from decisions are a biased sample, because most were picked for their high scores. They
// may therefore lower the threshold, but never raise it.
func (t *trainer) threshold(e evidence, c *graph.DefectHead, good []int) float64 {
	independent := t.lowestOfEachPart(t.heldOut(e, c, t.defective()))
	first, _ := t.firstAndAdded(good)
	return min(Lift(t.capOf(e, c, first), t.heldOut(e, c, first), independent),
		Lift(t.capOf(e, c, good), t.heldOut(e, c, good), independent))
}

// setThreshold sets s.Threshold. It also sets the defect head's Floor, so that obvious defects are not missed.
func (t *trainer) setThreshold(s *graph.Scorer, e evidence, good []int) {
	s.Threshold = t.threshold(e, s.DefectHead, good)
	if c := s.DefectHead; c != nil {
		c.Floor = s.Threshold / (grossRatio * t.capOf(e, nil, good))
	}
}

// capOf returns the threshold that would flag the fraction t.share of the given good images. The defect head c may be
// nil.
func (t *trainer) capOf(e evidence, c *graph.DefectHead, good []int) float64 {
	if t.runs > 1 {
		return RegionCap(t.heldOut(e, c, good), pick(t.parts, good), t.share)
	}
	return Threshold(t.heldOut(e, c, good), nil, t.share)
}

// lowestOfEachPart takes one value per bad image, and returns the lowest value for each part that no model has
// selected.
func (t *trainer) lowestOfEachPart(values []float64) (lowest []float64) {
	byPart := map[int][]float64{}
	for k, i := range t.defective() {
		if !t.defects[k].Selected {
			byPart[t.parts[i]] = append(byPart[t.parts[i]], values[k])
		}
	}
	for _, of := range byPart {
		lowest = append(lowest, slices.Min(of))
	}
	return lowest
}
