package count

import (
	"cmp"
	"fmt"
	"image"
	"math"
	"slices"

	"github.com/lucasb-eyer/go-colorful"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// appearance is the shape and the colour that each object must have. The zero value accepts any object.
type appearance struct {
	// shape contains the limits for each of shapeKeys. A zero range accepts any value.
	shape     [len(shapeKeys)]levels
	colour    rgb
	maxDeltaE float64 // maxDeltaE is 0 if the colour is not checked.
}

// shapeKeys names the features of a shape. They depend neither on an object's size nor on its angle.
var shapeKeys = [...]string{"aspect_ratio", "circularity", "hole_share"}

const (
	anyValue      = "any"
	defaultDeltaE = 8
	maxFeature    = 1e6
)

func parseAppearance(s recipe.Settings) appearance {
	var a appearance
	hasNumbers := func(key string) bool {
		if s.IsText(key) {
			s.Choice(key, anyValue)
		}
		return s.Has(key) && !s.IsText(key)
	}
	for i, key := range shapeKeys {
		if !hasNumbers(key) {
			continue
		}
		ends := s.Numbers(key, 2, 0, maxFeature)
		if ends[0] >= ends[1] {
			s.Fail(key, "write [low, high], or any", "it is not a range")
		}
		a.shape[i] = levels{ends[0], ends[1]}
	}
	if hasNumbers("colour") {
		a.colour = rgb(s.Numbers("colour", 3, 0, math.MaxUint8))
		a.maxDeltaE = cmp.Or(s.Number("max_delta_e", 1, 50), defaultDeltaE)
	} else if s.Has("max_delta_e") {
		s.Fail("max_delta_e", "add the objects' colour, or remove it", "no colour is checked")
	}
	return a
}

// compare sets the fault of an object that has another shape or colour.
func (c checker) compare(b *blob, pixels vision.Region, s scene) {
	a := &c.appearance
	if a.shape != [len(shapeKeys)]levels{} {
		b.shape = shapeOf(pixels, b.netArea)
	}
	for i, limits := range a.shape {
		if limits != (levels{}) && (b.shape[i] < limits.low || b.shape[i] > limits.high) {
			b.fault = fmt.Sprintf("%s: its %s is %.2f, and %g to %g passes",
				otherShape, shapeKeys[i], b.shape[i], limits.low, limits.high)
			return
		}
	}
	if a.maxDeltaE == 0 {
		return
	}
	b.colour = s.colourOf(c.colourSamples(pixels))
	if difference := a.colour.deltaE(b.colour); difference > a.maxDeltaE {
		b.fault = fmt.Sprintf("%s: the difference is %.1f, and up to %g passes", otherColour, difference, a.maxDeltaE)
	}
}

// shapeOf returns the features that shapeKeys names, for an object whose pixels include its holes.
func shapeOf(pixels vision.Region, netArea int) [len(shapeKeys)]float64 {
	// The circle around the object leaves out the farthest pixels, so that a speck of dust does not widen it.
	const enclosed, binsPerPx = 0.99, 8
	n := pixels.Area()
	centre, xx, yy, xy := secondMoments(pixels)
	spread := math.Hypot(xx-yy, 2*xy)
	size := pixels.Bounds().Size()
	atDistance := make([]int32, binsPerPx*(size.X+size.Y))
	for _, r := range pixels {
		for x := r.X1; x < r.X2; x++ {
			atDistance[int(binsPerPx*math.Sqrt(squaredDistance(x, r.Y, centre)))]++
		}
	}
	bins := 0
	for within := 0.0; within < enclosed*n; bins++ {
		within += float64(atDistance[bins])
	}
	radius := float64(bins) / binsPerPx
	return [...]float64{
		math.Sqrt((xx + yy + spread) / (xx + yy - spread)),
		min(enclosed*n/(math.Pi*radius*radius), 1),
		1 - float64(netArea)/n,
	}
}

// rgb is a colour in the camera's pixel values, from 0 to 255.
type rgb [3]float64

func (c rgb) isNeutral() bool { return c[0] == c[1] && c[1] == c[2] }

// deltaE returns the CIEDE2000 difference to a measured colour, after c has been given the same brightness. The amount
// of light therefore does not matter, even if it clips a channel.
func (c rgb) deltaE(seen rgb) float64 {
	const rounds, deltaEUnit = 6, 100
	for range rounds {
		gain := (seen[0] + seen[1] + seen[2]) / max(c[0]+c[1]+c[2], 1)
		for i := range c {
			c[i] = min(gain*c[i], math.MaxUint8)
		}
	}
	convert := func(c rgb) colorful.Color { return colorful.Color{R: c[0] / 255, G: c[1] / 255, B: c[2] / 255} }
	return deltaEUnit * convert(c).DistanceCIEDE2000(convert(seen))
}

// colourSamples returns every nth pixel of an object. A round object is walked row by row, and any other in the order
// of a flood fill. The colours in existing recipes were measured with these orders.
func (c checker) colourSamples(pixels vision.Region) (points []image.Point) {
	const samples = 500
	step := 1 + int(pixels.Area())/samples
	if c.radius > 0 {
		x := 0
		for _, r := range pixels {
			for x += r.X1; x < r.X2; x += step {
				points = append(points, image.Pt(x, r.Y))
			}
			x -= r.X2
		}
		return points
	}
	box := pixels.Bounds()
	m := vision.NewBitmap(box.Dx(), box.Dy())
	vision.Paint(m.Set, m.W, relativeTo(box.Min, pixels), true)
	for chunk := range slices.Chunk(m.FloodFill(pixels[0].X1-box.Min.X, make([]bool, len(m.Set))), step) {
		points = append(points, box.Min.Add(image.Pt(chunk[0]%m.W, chunk[0]/m.W)))
	}
	return points
}

// colourOf returns the mean colour of an object. The blurred edge hardly counts, unless the object has nothing else.
func (s scene) colourOf(samples []image.Point) (mean rgb) {
	const edgeWeight = 0.001
	frame := &s.Pixels
	total := 0.0
	for _, at := range samples {
		weight := edgeWeight
		if s.interior.Has(at.X, at.Y) {
			weight = 1
		}
		p := s.ToFrame(inspection.Point{X: float64(at.X) + 0.5, Y: float64(at.Y) + 0.5})
		r, g, b := frame.RGB(min(max(int(p.X), 0), frame.Width-1), min(max(int(p.Y), 0), frame.Height-1))
		total += weight
		for k, v := range [...]uint8{r, g, b} {
			mean[k] += (float64(v) - mean[k]) * weight / total
		}
	}
	return mean
}

// rangeOf returns the lowest and the highest value among objects.
func rangeOf(objects []blob, value func(blob) float64) levels {
	r := levels{math.Inf(1), math.Inf(-1)}
	for _, b := range objects {
		r = levels{min(r.low, value(b)), max(r.high, value(b))}
	}
	return r
}

// shapeMargins are the fractions by which proposed limits lie beyond the good objects, for each of shapeKeys.
var shapeMargins = [...]float64{0.12, 0.1, 0.25}

// pixelShare returns one pixel as a fraction of an object's width. Small or thin objects need it as a further margin.
func (c checker) pixelShare(b blob) float64 { return 1 / math.Sqrt(c.minArea/b.shape[0]) }

// proposeAppearance adds each feature in which the objects of a good part are alike to a proposal.
func (s search) proposeAppearance(c checker, p inspection.Proposal) {
	everything := levels{-1, maxFeature}
	c.appearance = appearance{shape: [...]levels{everything, everything, everything}, maxDeltaE: math.Inf(1)}
	objects := s.objects(c)
	margins := shapeMargins
	// A single object does not show whether all objects are alike, unless it is a perfect disc. Cookies, for example,
	// vary from round to oval.
	const discFrom = 0.96
	if len(objects) == 1 && objects[0].shape[1] < discFrom {
		margins = [...]float64{0.5, 0.5, 0.5}
	}
	for i, margin := range margins {
		margin += c.pixelShare(objects[0])
		seen := rangeOf(objects, func(b blob) float64 { return b.shape[i] })
		p[shapeKeys[i]] = anyValue
		if seen.low > 0 && seen.high <= (1+margin)*seen.low {
			p[shapeKeys[i]] = []float64{
				math.Floor(100*seen.low/(1+margin)) / 100, math.Ceil(100*seen.high*(1+margin)) / 100,
			}
		}
	}
	if !c.fillHoles { // The limits of the area already notice a hole that is missing.
		p["hole_share"] = nil
	}
	var middle rgb
	for k := range middle {
		seen := rangeOf(objects, func(b blob) float64 { return b.colour[k] })
		middle[k] = math.Round((seen.low + seen.high) / 2)
	}
	spread := rangeOf(objects, func(b blob) float64 { return middle.deltaE(b.colour) }).high
	p["colour"] = anyValue
	p["max_delta_e"] = nil
	if s.crop.Pixels.Channels > 1 && spread <= defaultDeltaE/2 {
		p["colour"] = middle
		p["max_delta_e"] = defaultDeltaE + math.Round(spread)
	}
}
