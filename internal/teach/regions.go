package teach

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

const (
	// maxShareFactor bounds how many times the review share RegionCap may call among the taught parts.
	maxShareFactor = 2
	// notableRise is the ThresholdRise.Factor from which teaching warns. Four regions with normally distributed scores
	// reach it.
	notableRise = 1.5
)

// RegionCap returns the cap on the threshold of a model that judges one of several regions or views of a part. good has
// the held-out distances of the good images, and must not be empty. parts names the part of each. share, 0..1, is the
// part's review share divided by the number of its regions and views.
//
// So small a share puts the empirical quantile on the two or three oddest images, however many regions the parts have.
// The quantile is therefore also extrapolated from the median and the 90 % quantile, with a normal tail, and the lower
// estimate counts. Real tails can be heavier, so the result calls at most twice the share of the parts. See ADR 0126.
func RegionCap[Part comparable](good []float64, parts []Part, share float64) float64 {
	empirical := Threshold(good, nil, share)
	if share >= DefaultReviewShare {
		return empirical
	}
	median := taught.Quantile(good, 0.5)
	tail := math.Erfinv(1-2*share) / math.Erfinv(1-2*DefaultReviewShare)
	extrapolated := median + tail*(taught.Quantile(good, 1-DefaultReviewShare)-median)

	worst := map[Part]float64{}
	for i, part := range parts {
		worst[part] = max(worst[part], good[i])
	}
	ranked := slices.Sorted(maps.Values(worst))
	const rounding = 1e-9
	mayCall := min(int(maxShareFactor*share*float64(len(good))+rounding), len(ranked)/2)
	return min(empirical, max(extrapolated, justAbove*ranked[len(ranked)-1-mayCall]))
}

// ThresholdRise says that the many regions or views of a part have pushed a model's threshold far up. The zero value
// means that they have not.
type ThresholdRise struct {
	Regions int // and views, which share the review share
	// Factor compares the threshold with the one that a part with a single region would get. Both are measured from the
	// distance of the median good image.
	Factor float64
}

// Note returns the warning with its remedies, or "" for the zero value.
func (r ThresholdRise) Note() string {
	if r.Regions == 0 {
		return ""
	}
	return fmt.Sprintf("Each of a part's %d regions or views can cause a false call, which pushes the threshold up.\n"+
		"A defect must stand out %.1f times as much as with a single region, so faint defects may pass.\n"+
		"Add images of bad parts, raise --review-share, or use fewer regions.", r.Regions, r.Factor)
}

// thresholdRise compares the cap for these good images with that of a single region. It needs no defects.
//
// In a divided area, the cell that varies most sets the threshold for all. The pooled distances hide that, so the
// cap is also compared with what each cell would get alone, and the median cell counts.
func (t *trainer) thresholdRise(e evidence, c *taught.Classifier, good []int) ThresholdRise {
	limit := t.capOf(e, c, good)
	// A large share would bring the reference down to the median, and the factor would grow as the threshold falls.
	share := min(t.share*float64(t.runs), DefaultReviewShare)
	factorOf := func(images []int) float64 {
		distances := t.heldOut(e, c, images)
		median := taught.Quantile(distances, 0.5)
		if single := Threshold(distances, nil, share); single > median {
			return (limit - median) / (single - median)
		}
		return 1
	}
	var ofCells []float64
	for _, images := range t.set.byCell {
		learned := slices.DeleteFunc(slices.Clone(images), func(i int) bool { return !slices.Contains(good, i) })
		if len(learned) >= minImages {
			ofCells = append(ofCells, factorOf(learned))
		}
	}
	factor := factorOf(good)
	if len(ofCells) > 0 {
		factor = max(factor, taught.Quantile(ofCells, 0.5))
	}
	if factor < notableRise {
		return ThresholdRise{}
	}
	return ThresholdRise{Regions: t.runs, Factor: factor}
}

// screen finds outliers among the good images. When a base version is extended, they are reported but not excluded.
//
// One cell of a divided area may look unlike all others on every part, for example the one with the logo. If its images
// were excluded, the model would call every part. So they are screened again, among themselves.
func (t *trainer) screen(ctx context.Context) (excluded, outliers []bool, err error) {
	if excluded, outliers, err = t.screenAmong(ctx, taught.Indices(len(t.set.images))); err != nil {
		return nil, nil, err
	}
	for _, images := range t.set.byCell {
		usual := min(len(falseIndices(pick(excluded, images))), len(falseIndices(pick(outliers, images))))
		if len(images) < minImages || 2*usual >= len(images) {
			continue
		}
		stillExcluded, stillOutliers, err := t.screenAmong(ctx, images)
		if err != nil {
			return nil, nil, err
		}
		for k, i := range images {
			excluded[i] = stillExcluded[k]
			outliers[i] = stillOutliers[k]
		}
	}
	if n := len(falseIndices(excluded)); n < minImages {
		return nil, nil, fmt.Errorf("%w: only %d of the images are alike: give at least %d of one product and view",
			inspection.ErrInvalid, n, minImages)
	}
	return excluded, outliers, nil
}

// CheckCrops returns an error that wraps inspection.ErrInvalid if so many images give more crops than a model can keep.
func CheckCrops(images, crops int) error {
	if crops <= models.MaxTrainingImages {
		return nil
	}
	return fmt.Errorf("%w: %d images give %d crops, and a model can keep %d: give at most %d images, "+
		"or use fewer regions",
		inspection.ErrInvalid, images, crops, models.MaxTrainingImages, images*models.MaxTrainingImages/crops)
}

// CellOf returns the GoodImage.Cell for the crops of a region. The copies of a region have none, because they should
// look alike: a pocket that is empty in every tray must not teach that empty pockets are good.
func CellOf(g inspection.Region) string {
	if g.Divided {
		return g.Name
	}
	return ""
}
