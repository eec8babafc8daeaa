package gauge

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// channel is a value of the recipe key `channel`. It says which number a caliper takes from each pixel. The colour
// channels are opponent colours, like a* and b* of CIELAB, but are linear so that they are fast. All greys have the same
// level in them, and so a white reflection or a moulded rib is no edge.
type channel string

const (
	greyChannel channel = "grey"
	yellowBlue  channel = "yellow_blue"
	redGreen    channel = "red_green"
)

var channels = []channel{greyChannel, yellowBlue, redGreen}

// neutralLevel is the level of all greys in a colour channel.
const neutralLevel = 128

// isColour is false for the zero value too, which stands for the default.
func (c channel) isColour() bool { return c == yellowBlue || c == redGreen }

// profile is like vision.Raster.Profile for this channel.
func (c channel) profile(frame *vision.Raster, out []float64, from, step point, gain float64) {
	if !c.isColour() {
		frame.Profile(out, from, step, gain)
		return
	}
	weights := [3]float64{0.25, 0.25, -0.5}
	if c == redGreen {
		weights = [3]float64{0.5, -0.5, 0}
	}
	frame.MixedProfile(out, from, step, weights)
	for i := range out {
		out[i] = gain * (neutralLevel + out[i])
	}
}

// litPart returns the part of a level that grows in proportion to the light.
func (c channel) litPart(level float64) float64 {
	if c.isColour() {
		return math.Abs(level - neutralLevel)
	}
	return level
}

func (g *checker) needsColour() bool {
	return slices.ContainsFunc(g.features, func(f feature) bool { return f.channel.isColour() })
}
