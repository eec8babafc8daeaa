package count

import (
	"fmt"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// Constants implements inspection.ConstantUser. It lists the settings that depend on the camera: the fixed threshold,
// the grey range, the tones and the colour, if they are set.
func (c checker) Constants(*inspection.Recipe, string, inspection.Optics) inspection.Constants {
	var values []string
	if c.threshold != 0 {
		values = append(values, fmt.Sprintf("threshold %d", c.threshold))
	}
	if c.grey != anyGrey {
		values = append(values, fmt.Sprintf("grey %g to %g", c.grey.low, c.grey.high))
	}
	for _, t := range c.tones {
		values = append(values, fmt.Sprintf("tone %g", t.grey))
	}
	if c.maxDeltaE > 0 {
		values = append(values, fmt.Sprintf("colour %g %g %g", c.colour[0], c.colour[1], c.colour[2]))
	}
	return inspection.Constants{Values: strings.Join(values, ", ")}
}
