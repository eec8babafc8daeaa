package colourarea

import (
	"context"
	"errors"
	"fmt"
	"image"
	"math"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

var _ inspection.Assistant = checker{}

// clickAnswer is the key in Interview.Answers whose value is the point that the user has clicked, as "X,Y".
const clickAnswer = "colour"

// strideFor returns the stride at which a region gives about 40,000 pixels at most.
func strideFor(crop inspection.Crop) int {
	box := crop.Region().Box()
	return 1 + int(math.Sqrt(box.W()*box.H())/200)
}

// Sketch shows the chosen pixels, as one box for each run within a row.
func (c checker) Sketch(crop *inspection.SavedCrop, _ any) []inspection.Mark {
	stride := strideFor(crop)
	var corners []inspection.Point
	for at, colour := range c.pixels(crop, stride) {
		if c.colours == anyColour || !c.colours.contains(colour) {
			continue
		}
		from := inspection.Point{X: float64(at.X), Y: float64(at.Y)}
		to := inspection.Point{X: float64(at.X + stride), Y: float64(at.Y + stride)}
		if last := len(corners) - 1; last > 0 && corners[last] == (inspection.Point{X: from.X, Y: to.Y}) {
			corners[last] = to
		} else {
			corners = append(corners, from, to)
		}
	}
	return []inspection.Mark{{Role: inspection.MarkPixels, Points: corners}}
}

// Propose suggests a range around the clicked colour, and limits around the good part's coverage. Without a click, it
// keeps the tool's range, or takes the region's dominant colour if the tool has no range yet. It proposes nothing if the
// region's surroundings would pass as the part.
func (c checker) Propose(_ context.Context, good inspection.GoodPart) (inspection.Proposal, error) {
	const leastCoverage = 0.1
	s := c.sampleOf(good, strideFor(good))
	if len(s.region) == 0 {
		return nil, errors.New(tooSmall.Text)
	}
	p := inspection.Proposal{}
	if seed, isClicked := clickedColour(good); isClicked || c.colours == anyColour {
		if !isClicked {
			seed = s.dominant()
		}
		c.colours = s.rangeAround(seed)
		p = c.colours.keys()
	}
	m := c.measure(good, c.colours.table())
	if !m.refusal.IsZero() {
		return nil, errors.New(m.refusal.Text)
	}
	if m.coverage < leastCoverage {
		return nil, errors.New("the region has hardly any pixel of this colour: click a colour within the region")
	}
	limits := firstLimits(m.coverage)
	// The part itself and its neighbours may fill much of the surroundings, but they leave some background free.
	const nearlyAll = 80
	if around := 100 * c.colours.share(s.around); limits.contains(around) && around > nearlyAll {
		return nil, errors.New("this colour cannot be told from what surrounds it, so an absent part would pass: " +
			"click a colour that only the part has, or use a background of another colour")
	}
	decimals := 0
	if m.coverage < 10 {
		decimals = 2
	}
	p["min"] = *inspection.Rounded(limits.from, decimals)
	p["max"] = *inspection.Rounded(limits.to, decimals)
	// One image does not show how much the light varies, so the median may lie anywhere until good images narrow it.
	p[medianName] = []float64{0, math.MaxUint8}
	return p, nil
}

// firstLimits returns the limits around one part's coverage, in percent. One part does not show how much the coverage
// varies, so these limits find only what is largely missing.
func firstLimits(coverage float64) interval {
	const lowerShare, upperShare, nearlyFull = 0.6, 1.6, 90
	if coverage > nearlyFull {
		return interval{lowerShare * coverage, 100}
	}
	// A region that is all of one colour must not pass.
	return interval{lowerShare * coverage, min(upperShare*coverage, (coverage+100)/2)}
}

// clickedColour returns the median colour of the 3 x 3 pixels around the user's click, if there is a click.
func clickedColour(good inspection.GoodPart) (hsv, bool) {
	if good.Interview == nil {
		return hsv{}, false
	}
	var at image.Point
	if _, err := fmt.Sscanf(good.Interview.Answers[clickAnswer], "%d,%d", &at.X, &at.Y); err != nil {
		return hsv{}, false
	}
	var near []vision.Colour
	for i := range 9 {
		x := min(max(at.X+i%3-1, 0), good.Pixels.Width-1)
		y := min(max(at.Y+i/3-1, 0), good.Pixels.Height-1)
		r, g, b := good.Pixels.RGB(x, y)
		near = append(near, vision.Colour{int(r), int(g), int(b)})
	}
	median := vision.MedianColour(near)
	return hsvOf(uint8(median[0]), uint8(median[1]), uint8(median[2])), true
}
