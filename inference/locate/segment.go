package locate

import (
	"cmp"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

var errNoSilhouette = inspection.GuardErrorf(inspection.GuardAbsent,
	"nothing of the part's size stands out from the background: check that the part is there and lit")

// segmenter separates a part from the background by thresholding. It finds the part in a strongly downscaled frame, and
// then traces the part at a finer level of the pyramid. A segmenter is read-only.
type segmenter struct {
	coarse, fine int     // levels of the image pyramid
	threshold    float64 // threshold is the share of the part's contrast from which a pixel belongs to the part.
	contrast     float64 // contrast is the expected difference between the part and the background, in grey values.
	area         float64 // area is the part's expected area with its holes filled, in px.
	fixtures     []inspection.Area
}

// silhouette is a part that has been separated from the background. Its measures are in pixels of the frame.
type silhouette struct {
	cells            vision.Region // cells contains the part with its holes filled, at pyramid level `level`.
	level            int
	outline          []inspection.Point // points on the outline, in no particular order
	centre           inspection.Point
	area, length     float64
	axis, elongation float64 // see vision.Region.EllipticAxis
	contrast         float64
	ground           *vision.Background // ground is the frame's background. Its pixels are valid as long as the frame's.
	cutOff           bool               // cutOff is true if the silhouette touches the frame's border.
	others           []vision.Region    // others contains the further large objects, at the segmenter's coarse level.
}

func (s *silhouette) contains(p inspection.Point) bool {
	return s.cells.Has(int(p.X)>>s.level, int(p.Y)>>s.level)
}

func (g *segmenter) cutoff(contrast float64) uint8 {
	return uint8(max(g.threshold*contrast, minStrength/2))
}

// newSegmenter returns a segmenter for the largest object that lies wholly within an image, and that object's
// silhouette. Only objects whose centroid `accepts` returns true for are considered.
func newSegmenter(
	im vision.Raster,
	threshold float64,
	accepts func(inspection.Point) bool,
) (segmenter, silhouette, error) {
	const (
		minCells    = 40 // minCells is the area of the smallest usable part in the thumbnail.
		lengthCells = 80 // At the fine level, the part is at least lengthCells pixels long.
		strokeCells = 3  // At the coarse level, the part's strokes are at least strokeCells pixels wide.
	)
	level := min(
		vision.LevelFor(float64(max(im.W, im.H)), thumbnailSide),
		vision.LevelFor(float64(min(im.W, im.H)), minCells),
	)
	scale := vision.ScaleOf(level)
	frame := vision.Pyramid{}.Build(im, level)
	ground := vision.FitBackground(frame, level, nil, true)
	differences := ground.Subtract(level, frame[level].Bounds(), nil)
	original := slices.Clone(differences.Pix)
	g := segmenter{threshold: threshold}
	var part vision.Region
	// Otsu's threshold gives a first estimate of the contrast, from which the final threshold follows.
	cutoff, _, _ := vision.HistogramOf(differences.Pix).Otsu()
	// A rail may stand out much more than the part, so the estimate is repeated without the rails.
	eraseRails(differences, cutoff, nil)
	cutoff, _, _ = vision.HistogramOf(differences.Pix).Otsu()
	for range 3 {
		copy(differences.Pix, original)
		eraseRails(differences, cutoff, nil)
		objects := slices.DeleteFunc(vision.Threshold(differences, cutoff).Components(), func(b vision.Region) bool {
			return b.Area() < minCells || !b.Bounds().In(differences.Rect.Inset(1)) || !accepts(b.Centroid(scale))
		})
		if len(objects) == 0 {
			return g, silhouette{}, errNoBackground
		}
		part = slices.MaxFunc(objects, func(a, b vision.Region) int { return cmp.Compare(a.Area(), b.Area()) })
		g.contrast = contrastIn(differences, part, 1)
		cutoff = g.cutoff(g.contrast)
	}
	g.area = part.FillUp().Area() * scale * scale
	length := vision.Diameter(part.RunEnds(scale))
	stroke := min(part.Area()/float64(len(part))*scale, part.Area()*scale*scale/length)
	g.coarse = min(vision.LevelFor(math.Sqrt(g.area), bodyCells), vision.LevelFor(stroke, strokeCells))
	g.fine = min(vision.LevelFor(length, lengthCells), max(g.coarse-1, 0))
	s := newSilhouette(part.FillUp(), level)
	s.contrast = g.contrast
	s.ground = &ground
	return g, s, nil
}

func newSilhouette(cells vision.Region, level int) silhouette {
	scale := vision.ScaleOf(level)
	s := silhouette{
		cells:   cells,
		level:   level,
		outline: cells.RunEnds(scale),
		centre:  cells.Centroid(scale),
		area:    cells.Area() * scale * scale,
	}
	s.length = vision.Diameter(s.outline)
	s.axis, s.elongation = cells.EllipticAxis()
	return s
}

// find returns the silhouette of the object whose area is closest to the part's. It prefers the objects for whose
// centroid inWindow returns true. The pyramid must reach g.coarse. The only error is errNoSilhouette.
func (g *segmenter) find(frame vision.Pyramid, inWindow func(inspection.Point) bool) (silhouette, error) {
	// largeShare is the share of the frame from which a part and its shadow could be mistaken for the background.
	const largeShare = 0.15
	all := frame[g.coarse].Bounds()
	if all.Empty() {
		return silhouette{}, errNoSilhouette
	}
	scale := vision.ScaleOf(g.coarse)
	expected := g.area / scale / scale
	ground := vision.FitBackground(frame, g.fine, g.fixtures, expected > largeShare*float64(all.Dx()*all.Dy()))
	differences := ground.Subtract(g.coarse, all, g.fixtures)
	rails := vision.NewBitmap(all.Dx(), all.Dy())
	for _, exposure := range [...]float64{1, 0.5} {
		cutoff := g.cutoff(exposure * g.contrast)
		for _, p := range eraseRails(differences, cutoff, nil) {
			rails.Set[p.Y*rails.W+p.X] = true
		}
		objects := slices.DeleteFunc(vision.Threshold(differences, cutoff).Components(), func(b vision.Region) bool {
			size := b.Bounds().Size()
			return float64(size.X*size.Y) < minObject*expected
		})
		if len(objects) == 0 {
			continue
		}
		misfit := func(b vision.Region) float64 {
			misfit := 1 - likeness(b.FillUp().Area(), expected)
			if !inWindow(b.Centroid(scale)) {
				misfit++
			}
			return misfit
		}
		slices.SortStableFunc(objects, func(a, b vision.Region) int { return cmp.Compare(misfit(a), misfit(b)) })
		s, err := g.trace(&ground, objects[0], rails)
		s.others = objects[1:]
		return s, err
	}
	return silhouette{}, errNoSilhouette
}

// likeness returns the ratio of the smaller number to the larger one.
func likeness(a, b float64) float64 { return min(a, b) / max(a, b) }

// trace segments an object of the coarse level again at the fine level. The threshold follows the object's own
// contrast, so that the silhouette does not grow or shrink with the exposure.
func (g *segmenter) trace(ground *vision.Background, rough vision.Region, rails vision.Bitmap) (silhouette, error) {
	factor := 1 << (g.coarse - g.fine)
	all := ground.Frame[g.fine].Bounds()
	overlap := func(b vision.Region) (pixels int) {
		for _, r := range b {
			if rough.Has((r.X1+r.X2)/2/factor, r.Y/factor) {
				pixels += r.X2 - r.X1
			}
		}
		return pixels
	}
	// A thin piece of the part may be invisible at the coarse level, so the area grows until it holds the whole part.
	for margin := 2; ; margin *= 4 {
		area := scaled(rough.Bounds().Inset(-margin), factor).Intersect(all)
		differences := ground.Subtract(g.fine, area, g.fixtures)
		contrast := contrastIn(differences, rough, factor)
		cutoff := g.cutoff(contrast)
		eraseRails(differences, cutoff, func(x, y int) bool {
			isRail := func(d image.Point) bool { return rails.Has(x/factor+d.X, y/factor+d.Y) }
			return slices.ContainsFunc(neighbourhood, isRail)
		})
		pieces := vision.Threshold(differences, cutoff).Components()
		if pieces = slices.DeleteFunc(pieces, func(b vision.Region) bool { return overlap(b) == 0 }); len(pieces) == 0 {
			return silhouette{}, errNoSilhouette
		}
		part := slices.MaxFunc(pieces, func(a, b vision.Region) int { return overlap(a) - overlap(b) })
		if around := part.Bounds().Inset(-1); around.Intersect(all).In(area) {
			s := newSilhouette(part.FillUp(), g.fine)
			s.contrast = contrast
			s.ground = ground
			s.cutOff = !around.In(all)
			return s, nil
		}
	}
}

// eraseRails sets the rails among the differences above the cutoff to 0, and returns their pixels. If the differences
// cover only a small area of the frame, a rail may be short, and `known` tells where the whole frame shows one.
func eraseRails(differences *image.Gray, cutoff uint8, known func(x, y int) bool) []image.Point {
	minLength := 0
	if known == nil {
		minLength = min(differences.Rect.Dx(), differences.Rect.Dy())
	}
	rails := vision.Rails(differences.Rect, float64(minLength), func(x, y int) bool {
		return differences.Pix[differences.PixOffset(x, y)] > cutoff && (known == nil || known(x, y))
	})
	for _, p := range rails {
		differences.Pix[differences.PixOffset(p.X, p.Y)] = 0
	}
	return rails
}

// contrastIn returns the mean of the higher half of the pixels that b covers. One pixel of b is factor x factor pixels
// of the image. The lower half is left out because it includes the blurred outline and any shadow.
func contrastIn(differences *image.Gray, b vision.Region, factor int) float64 {
	var histogram [256]float64
	for _, r := range b {
		for y := r.Y * factor; y < (r.Y+1)*factor; y++ {
			for _, v := range differences.Pix[differences.PixOffset(r.X1*factor, y):][:(r.X2-r.X1)*factor] {
				histogram[v]++
			}
		}
	}
	half := b.Area() * float64(factor*factor) / 2
	var count, sum float64
	for v, n := range slices.Backward(histogram[:]) {
		n = min(n, half-count)
		count += n
		sum += n * float64(v)
	}
	return sum / half
}
