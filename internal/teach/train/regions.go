package train

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

const (
	// maxShareFactor limits how far RegionCap's estimated threshold may overshoot the intended false call rate. For
	// example, with a target of 10 %, it may flag at most 20 % of the good training parts.
	maxShareFactor = 2
	// The more regions a part has, the higher the threshold must be to avoid false calls, and the less sensitive the
	// model is. The user is warned if the threshold rises by the factor notableRise or more. With normally distributed
	// scores, four regions cause such a rise.
	notableRise = 1.5
)

// RegionCap returns an upper limit for the threshold of a model that inspects several regions or sides of each part
// (ADR 0094). good[i] is the cross-validated raw score of a good image of parts[i], and `good` must not be empty. The
// argument `share` is the fraction of those images that may be flagged.
//
// With many regions, `share` is tiny: flagging 10 % of parts with 20 regions each allows 0.5 % of images. The measured
// quantile then depends on just two or three outliers, and may be too high. So RegionCap also extrapolates the quantile
// from the median and the 90th percentile, assuming a normal distribution, and returns the lower of the two. The
// extrapolated value is raised, if necessary, so that it flags at most twice the intended number of parts.
func RegionCap[Part comparable](good []float64, parts []Part, share float64) float64 {
	empirical := Threshold(good, nil, share)
	if share >= DefaultReviewShare {
		return empirical
	}
	median := vision.Linear.Quantile(good, 0.5)
	tail := math.Erfinv(1-2*share) / math.Erfinv(1-2*DefaultReviewShare)
	extrapolated := median + tail*(vision.Linear.Quantile(good, 1-DefaultReviewShare)-median)

	worst := map[Part]float64{}
	for i, part := range parts {
		worst[part] = max(worst[part], good[i])
	}
	ranked := slices.Sorted(maps.Values(worst))
	const rounding = 1e-9
	mayCall := min(int(maxShareFactor*share*float64(len(good))+rounding), len(ranked)/2)
	return min(empirical, max(extrapolated, justAbove*ranked[len(ranked)-1-mayCall]))
}

// ThresholdRise says how much a model's threshold was raised to limit false calls on parts with many regions or views.
// The zero value means that the rise was negligible.
type ThresholdRise struct {
	Regions int // Regions is the number of regions and views that are inspected on each part.
	// Factor is the loss of sensitivity compared with a single region. For example, 2 means that a defect has to stand
	// out twice as far from the median good image to be detected.
	Factor float64
}

// thresholdRise measures how much higher the model's threshold is than it would be with only one region per part. Each
// extra region is another chance of a false call, which forces the threshold up. Only good images are used.
//
// If a region is divided into cells, all cells share one threshold, which is too high for the cells that vary least. So
// the rise is also computed for each cell, and the median is used if it exceeds the overall rise.
func (t *trainer) thresholdRise(e evidence, good []int) ThresholdRise {
	limit := t.capOf(e, nil, good)
	// `share` is the false call rate allowed if the part had only one region. Cap it, because a high rate would bring
	// `single` close to the median, and factorOf divides by their difference.
	share := min(t.share*float64(t.runs), DefaultReviewShare)
	factorOf := func(images []int) float64 {
		distances := t.heldOut(e, nil, images)
		median := vision.Linear.Quantile(distances, 0.5)
		if single := Threshold(distances, nil, share); single > median {
			return (limit - median) / (single - median)
		}
		return 1
	}
	var ofCells []float64
	for _, images := range t.byCell(good) {
		ofCells = append(ofCells, factorOf(images))
	}
	factor := max(factorOf(good), vision.Linear.Quantile(ofCells, 0.5))
	if factor < notableRise {
		return ThresholdRise{}
	}
	return ThresholdRise{Regions: t.runs, Factor: factor}
}

// screen finds outliers among the good images, and says which to exclude from training. The ordinary images are
// compared only with each other, because beside many false calls of one kind they would look like outliers themselves.
// An added image is never excluded.
func (t *trainer) screen(ctx context.Context) (excluded, outliers []bool, err error) {
	all := graph.Indices(len(t.set.images))
	s, err := t.screenByCell(ctx, all)
	if err != nil {
		return nil, nil, err
	}
	if ordinary, added := t.firstAndAdded(all); len(added) > 0 && t.checkCells(ordinary) == nil {
		own, err := t.screenByCell(ctx, ordinary)
		if err != nil {
			return nil, nil, err
		}
		for k, i := range ordinary {
			s.excluded[i] = own.excluded[k]
			s.outliers[i] = own.outliers[k]
		}
	}
	for i, isAdded := range t.set.added {
		s.excluded[i] = s.excluded[i] && !isAdded
	}
	if n := len(falseIndices(s.excluded)); n < minImages {
		return nil, nil, fmt.Errorf("%w: only %d of the images are alike: give at least %d of one product and view",
			inspection.ErrInvalid, n, minImages)
	}
	return s.excluded, s.outliers, t.checkCells(falseIndices(s.excluded))
}

// CheckCrops returns an error that wraps inspection.ErrInvalid if there are more crops than a model can store.
func CheckCrops(images, crops int) error {
	if crops <= models.MaxTrainingImages {
		return nil
	}
	return fmt.Errorf("%w: %d images give %d crops, and a model can keep %d: give at most %d images, "+
		"or use fewer regions",
		inspection.ErrInvalid, images, crops, models.MaxTrainingImages, images*models.MaxTrainingImages/crops)
}
