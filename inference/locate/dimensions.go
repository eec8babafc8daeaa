package locate

import (
	"fmt"
	"math"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

// Dimension is a measured size of a silhouette, in frame pixels.
type Dimension struct {
	Value float64
	// Limits are the lower and the upper limit that apply. If the recipe states none, they follow from the template.
	Limits [2]float64
}

// MeasureSilhouette returns the area and the length of the part in a whole frame, whether or not they lie within their
// limits. The argument key names the template. The error comes from decoding or New, or says why Locate would refuse
// the frame even with wider limits, for example because the part sticks out of the crop.
func (c *Cutter) MeasureSilhouette(frame inspection.Image, key string) (area, length Dimension, _ error) {
	if c.ref.Align != inspection.AlignSilhouette {
		return area, length, fmt.Errorf("%w: the part is not located by its silhouette", inspection.ErrInvalid)
	}
	l, err := c.locator(c.ref.KeyFor(key))
	if err != nil {
		return area, length, err
	}
	defer c.frame.Clear()
	if err := c.worker.DecodeFor(frame, []imaging.Spec{{Colour: imaging.RGB}}, true, c.frame); err != nil {
		return area, length, err
	}
	// No other goroutine uses a Cutter's locator, so its limits can be lifted for this one frame.
	stated := l.spec
	defer func() { l.spec = stated }()
	l.spec.AreaPx = [2]float64{0, math.Inf(1)}
	l.spec.LengthPx = l.spec.AreaPx
	if _, err := l.Locate(c.frame); err != nil {
		return area, length, err
	}
	part, err := l.findSilhouette(&scratch{}, rasterOf(c.frame))
	return Dimension{part.area, stated.AreaPx}, Dimension{part.length, stated.LengthPx}, err
}
