package inference

import (
	"image"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// DiscardTrial is the Trial of a job that must stay out of the way of production, but whose crops nobody needs. The
// engine saves nothing in it.
var DiscardTrial = &inspection.Trial{}

// saveLuma keeps a greyscale copy of the crop for display in a recipe trial, because the worker will reuse the crop's
// buffer. On error, the region is just not shown: a display problem must not change the verdict.
func (c *regionCrop) saveLuma() {
	if grey, err := c.Grey(); err == nil {
		c.task.luma = &image.Gray{Pix: slices.Clone(grey.Pix), Stride: grey.Stride, Rect: grey.Rect}
	}
}

// fillTrial records each tool's input and output in f.trial, for a user who is trying out a recipe. The argument
// `refusals` maps each region that could not be judged to the reason.
func (f *toolFrame) fillTrial(o inspection.Observation, refusals map[string]string) {
	f.trial.Observation = o
	for _, set := range f.objectSets {
		crop := &inspection.SavedCrop{Of: set.region}
		f.trial.Regions = append(
			f.trial.Regions,
			inspection.TriedRegion{Crop: crop, Refusal: refusals[set.region.Name]},
		)
	}
	var shared []byte
	for _, t := range f.regions {
		if t.object != nil {
			continue
		}
		crop := &inspection.SavedCrop{
			Of:           t.region,
			Luma:         t.luma,
			TakenWith:    f.optics,
			Calibrations: f.engine.calibration,
		}
		tried := inspection.TriedRegion{Crop: crop, Refusal: refusals[t.region.Name]}
		if t.luma != nil && t.output.Completed {
			crop.Pixels, crop.Pose = (&regionCrop{task: t}).Frame()
			if shared == nil {
				shared = slices.Clone(crop.Pixels.Bytes)
			}
			crop.Pixels.Bytes = shared
			tried.Output = t.output.Output
		}
		f.trial.Regions = append(f.trial.Regions, tried)
	}
}
