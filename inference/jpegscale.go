package inference

import (
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// JPEGScale returns the factor by which the engine shrinks a JPEG of the given size while it decodes the image for
// recipe r, whose model has the manifest m. A recipe without image.sharpness_scale measures such a JPEG at this scale.
func JPEGScale(r *inspection.Recipe, m models.Manifest, size inspection.Size) (int, error) {
	isTiled := r.Tiling != inspection.Tiling{} && (size.Width > r.Tiling.Width || size.Height > r.Tiling.Height)
	if isTiled || len(r.Tools) > 0 || r.Reference.Align != inspection.AlignNone {
		return 1, nil
	}
	specs, err := device.SpecsOf(m)
	return imaging.JPEGScale(size, specs...), err
}
