package imaging

import "github.com/assay-vision/assay/inspection"

// MeasureFile decodes an image, and measures all that a limit can need. The scale 0 stands for the one that a new limit of
// sharpness gets at the image's size.
func (w *Worker) MeasureFile(im inspection.Image, scale int) (inspection.ImageFacts, error) {
	pixels := NewImage()
	defer pixels.Close()
	if err := w.Decode(im, Gray, pixels); err != nil {
		return inspection.ImageFacts{}, err
	}
	if scale == 0 {
		h, err := ReadHeader(im, Limits{})
		if err != nil {
			return inspection.ImageFacts{}, err
		}
		scale = inspection.SharpnessScaleFor(inspection.Size{Width: h.Width, Height: h.Height})
	}
	return w.MeasureFor(im, pixels, inspection.ImageLimits{SharpnessScale: scale, Profile: &inspection.ProfileLimit{}})
}
