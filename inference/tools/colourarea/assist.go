package colourarea

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"math"

	"github.com/assay-vision/assay/inference/tools/internal/blank"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/autolimit"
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
// keeps the tool's range, or takes the region's dominant colour if the tool has no range yet.
func (c checker) Propose(_ context.Context, good inspection.GoodPart) (inspection.Proposal, error) {
	// One part does not show how much the coverage varies, so the first limits find only what is largely missing.
	const lowerShare, upperShare, leastCoverage = 0.6, 1.6, 0.1
	s := sample{hasColour: !blank.LacksColour(good)}
	box := good.Pose.BoxToFrame(good.Of.Box())
	for at, colour := range c.pixels(good, strideFor(good)) {
		s.colours = append(s.colours, colour)
		off := max(math.Abs((float64(at.X)-box.X1)/box.W()-0.5), math.Abs((float64(at.Y)-box.Y1)/box.H()-0.5))
		s.weights = append(s.weights, math.Pow(1-2*off, 2))
	}
	if len(s.colours) == 0 {
		return nil, errors.New(tooSmall.Text)
	}
	if clicked, ok := clickedColour(good); ok {
		c.colours = s.rangeAround(clicked)
	} else if c.colours == anyColour {
		c.colours = s.rangeAround(s.dominant())
	}
	m := c.measure(good)
	if !m.refusal.IsZero() {
		return nil, errors.New(m.refusal.Text)
	}
	if m.coverage < leastCoverage {
		return nil, errors.New("the region has hardly any pixel of this colour: click a colour within the region")
	}
	decimals := 0
	if m.coverage < 10 {
		decimals = 2
	}
	// A region that is all of one colour must not pass, unless the good part's region is nearly so.
	const nearlyFull = 90
	upper := min(upperShare*m.coverage, (m.coverage+100)/2)
	if m.coverage > nearlyFull {
		upper = 100
	}
	p := inspection.Proposal{
		"min": *inspection.Rounded(lowerShare*m.coverage, decimals),
		"max": *inspection.Rounded(upper, decimals),
	}
	for channel, key := range channelKeys {
		p[key] = nil
		if i := c.colours[channel]; i != anyColour[channel] {
			p[key] = []float64{i.from, i.to}
		}
	}
	return p, nil
}

// AdjustableLimits implements autolimit.Adjustable. The margin is a fraction of the lower limit, because a dot of glue
// may cover only 1 % of its region, and a fixed margin would let a part without any glue pass.
func (c checker) AdjustableLimits() []autolimit.Limit {
	const widestMargin, marginShare, roomShare = 2, 0.1, 0.1
	limit := autolimit.Limit{
		Readings: []string{coverageName},
		Min:      "min",
		Max:      "max",
		Margin:   min(marginShare**cmp.Or(c.min, c.max), widestMargin),
		Share:    roomShare,
		Highest:  100,
		Decimals: 2,
	}
	limit.ZeroIsAbsent = c.min != nil && *c.min > 0
	return []autolimit.Limit{limit}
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

// sample contains pixels of a good part's region.
type sample struct {
	colours   []hsv
	weights   []float64 // Each weight falls from 1 in the middle of the region to 0 at its border.
	hasColour bool      // hasColour is false if the whole frame is grey.
}

func (c hsv) chroma() float64 { return c[saturation] / 100 * c[brightness] }

// hasHue reports whether a colour is far enough from grey and black for its hue to be more than noise.
func (c hsv) hasHue() bool { return c[saturation] >= 15 && c.chroma() >= 24 }

// dominant returns the colour that covers the most pixels. A colour counts more if it is vivid or lies in the middle,
// because it is then less likely to be the background's.
func (s sample) dominant() (best hsv) {
	const seeds, greyWeight = 101, 20
	most := 0.0
	for i := range seeds {
		seed := s.colours[i*len(s.colours)/seeds]
		r := s.tolerant(seed)
		weight := 0.0
		for k, c := range s.colours {
			if r.contains(c) {
				weight += s.weights[k] * (greyWeight + seed.chroma()*seed[saturation]/100)
			}
		}
		if weight > most {
			most = weight
			best = seed
		}
	}
	return best
}

// tolerant returns the range that a surface of the given colour can have in light and shade. Only its brightness tells
// a grey from another grey, so a grey gets less room for shading.
func (s sample) tolerant(c hsv) colourRange {
	const hueDeg, noiseLevels, darkestWithSaturation = 16, 12, 70
	r := anyColour
	if c.hasHue() {
		r[hue] = interval{math.Mod(c[hue]+360-hueDeg, 360), math.Mod(c[hue]+hueDeg, 360)}
		r[saturation] = interval{0.65 * c[saturation], 1.5*c[saturation] + 10}
		r[brightness] = interval{0.35 * c[brightness], 2.5 * c[brightness]}
		return r
	}
	r[brightness] = interval{0.65*c[brightness] - noiseLevels, 1.4*c[brightness] + noiseLevels}
	if c[brightness] < darkestWithSaturation {
		r[brightness].from = 0
	} else if s.hasColour {
		r[saturation].to = c[saturation] + 15
	}
	return r
}

// offsets returns a histogram of how far one channel of the pixels within r lies from that of the centre. The offset 0
// is at the index noOffset.
func (s sample) offsets(r colourRange, channel int, centre hsv) (h vision.Histogram, pixels float64) {
	for _, c := range s.colours {
		if !r.contains(c) {
			continue
		}
		offset := c[channel] - centre[channel]
		if channel == hue {
			offset = math.Remainder(offset, 360)
		}
		h[int(min(max(math.Round(offset)+noOffset, 0), math.MaxUint8))]++
		pixels++
	}
	return h, pixels
}

const noOffset = 128

// rangeAround returns the range for the surface that has the seed's colour. It first moves the seed to the median of
// that surface, so that the exact place of a click matters little.
func (s sample) rangeAround(seed hsv) colourRange {
	first := s.separated(seed)
	centre := seed
	for channel := range seed {
		if h, pixels := s.offsets(first, channel, seed); pixels > 0 {
			centre[channel] += float64(h.Quantile(0.5)) - noOffset
		}
	}
	centre[hue] = math.Mod(centre[hue]+360, 360)
	r := s.separated(centre)
	if !r.contains(seed) {
		r = first
	}
	for channel, i := range r {
		r[channel] = interval{max(math.Floor(i.from), 0), min(math.Ceil(i.to), anyColour[channel].to)}
	}
	return r
}

// separated narrows the tolerant range where it would include a second surface, such as the cardboard under pale glue.
func (s sample) separated(c hsv) colourRange {
	r := s.tolerant(c)
	channels := []int{brightness}
	if c.hasHue() { // Two brightnesses of one hue are light and shade.
		channels = []int{hue, saturation}
	}
	for _, channel := range channels {
		h, _ := s.offsets(r, channel, c)
		offset, exists := valleyOf(&h)
		end := math.Mod(c[channel]+offset+360, 360)
		if exists && offset < 0 {
			r[channel].from = end
		} else if exists {
			r[channel].to = end
		}
	}
	return r
}

// valleyOf returns the offset that lies midway between the two groups of Otsu's method, if these are clearly apart.
func valleyOf(h *vision.Histogram) (offset float64, exists bool) {
	const leastDistance, mostBetween = 10, 0.3
	_, low, high := h.Otsu()
	middle := (low + high) / 2
	var below, between, above float64
	for i, n := range h {
		switch off := float64(i) - middle; {
		case math.Abs(off) < (high-low)/4:
			between += n
		case off < 0:
			below += n
		default:
			above += n
		}
	}
	return middle - noOffset, high-low >= leastDistance && between < mostBetween*min(below, above)
}
