package worker

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// measureFrames measures each whole frame that a version for the recipe t.For has learned, at the scale of that recipe's
// limits. The bad images of a surface model are left out, because they may show anything.
func (t *TrainTask) measureFrames(
	ctx context.Context,
	cfg train.Config,
	version Trained,
	images Source,
) (frames []inspection.ImageFacts, _ error) {
	manifest, err := models.ParseManifest(models.ManifestFile, version.Files[models.ManifestFile])
	if err != nil {
		return nil, err
	}
	w, err := imaging.NewWorker(cfg.Limits)
	if err != nil {
		return nil, err
	}
	defer w.Close()
	isSurface := t.Classes == nil && t.Detector == ""
	// An uploaded file has no result, so only the keys of its part tell it from the others.
	keyOf := func(origin models.TrainingImage) string { return fmt.Sprint(origin.Result, origin.Part) }
	isLearned := map[string]bool{}
	for _, origin := range version.Training.Images {
		isLearned[keyOf(origin)] = isLearned[keyOf(origin)] || !isSurface || !origin.Defective()
	}
	isMeasured := map[string]bool{}
	scale := t.For.Image.SharpnessScale
	if scale == 0 && t.For.Image.LimitsSharpness() {
		scale = 1
	}
	for _, e := range t.New {
		if !isLearned[keyOf(e.Origin)] || isMeasured[string(e.ID)] {
			continue
		}
		isMeasured[string(e.ID)] = true
		im, err := images(ctx, string(e.ID))
		if err != nil {
			return nil, err
		}
		if im.Format == inspection.FormatReduced { // Such a copy has only some of the frame's pixels.
			continue
		}
		if scale == 0 {
			if scale, err = t.newScale(im, manifest); err != nil {
				return nil, err
			}
		}
		facts, err := w.MeasureFile(im, scale)
		if err != nil {
			return nil, err
		}
		frames = append(frames, facts)
	}
	return frames, nil
}

// newScale returns the scale for a new limit of sharpness. A finer scale than the decoder's would make the line decode
// each JPEG twice.
func (t *TrainTask) newScale(im inspection.Image, manifest models.Manifest) (int, error) {
	h, err := imaging.ReadHeader(im, imaging.Limits{})
	if err != nil {
		return 0, err
	}
	size := inspection.Size{Width: h.Width, Height: h.Height}
	decoded, err := inference.JPEGScale(t.For, manifest, size)
	return max(decoded, inspection.SharpnessScaleFor(size)), err
}
