package brightness

import (
	"cmp"
	"math"

	"github.com/assay-vision/assay/inspection"
)

// Constants implements inspection.ConstantUser. The limits are grey levels of one camera and light. They are also the
// tolerance, so an edit of them asks for no known part.
func (c checker) Constants(*inspection.Recipe, string, inspection.Optics) inspection.Constants {
	const noise = 2 // grey values
	width := *cmp.Or(c.max, new(float64(math.MaxUint8))) - *cmp.Or(c.min, new(0.0))
	return inspection.Constants{
		Values: "grey levels",
		Proof:  inspection.Proof{Value: "brightness", Stated: true, Within: max(inspection.MaxBias*width, noise)},
	}
}
