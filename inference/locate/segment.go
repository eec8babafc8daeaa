package locate

import (
	"cmp"
	"errors"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

var errNoSilhouette = errors.New("nothing of the part's size stands out from the background: " +
	"check that the part is there and lit")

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
	cells            blob // cells contains the part with its holes filled, at pyramid level `level`.
	level            int
	outline          []inspection.Point // points on the outline, in no particular order
	centre           inspection.Point
	area, length     float64
	axis, elongation float64 // see blob.principalAxis
	contrast         float64
	ground           colour // ground is the colour of the background at the part's position.
	cutOff           bool   // cutOff is true if the silhouette touches the frame's border.
	others           []blob // others contains the further large objects, at the segmenter's coarse level.
}

func (s *silhouette) contains(p inspection.Point) bool {
	return s.cells.has(int(p.X)>>s.level, int(p.Y)>>s.level)
}

func (g *segmenter) cutoff(contrast float64) uint8 {
	return uint8(max(g.threshold*contrast, minStrength/2))
}

// newSegmenter returns a segmenter for the largest object that lies wholly within an image, and that object's
// silhouette. Only objects whose centroid `accepts` returns true for are considered.
func newSegmenter(im raster, threshold float64, accepts func(inspection.Point) bool) (segmenter, silhouette, error) {
	const (
		minCells    = 40 // minCells is the area of the smallest usable part in the thumbnail.
		lengthCells = 80 // At the fine level, the part is at least lengthCells pixels long.
		strokeCells = 3  // At the coarse level, the part's strokes are at least strokeCells pixels wide.
	)
	level := min(levelFor(float64(max(im.w, im.h)), thumbnailSide), levelFor(float64(min(im.w, im.h)), minCells))
	scale := scaleOf(level)
	frame := pyramid{}.build(im, level)
	ground := fitBackground(frame, level, nil, true)
	differences := ground.subtract(level, frame[level].bounds(), nil)
	g := segmenter{threshold: threshold}
	var part blob
	// Otsu's threshold gives a first estimate of the contrast, from which the final threshold follows.
	cutoff := otsu(differences.Pix)
	for range 3 {
		for _, rail := range fullLines(differences, cutoff) {
			erase(differences, rail)
		}
		objects := slices.DeleteFunc(above(differences, cutoff).components(), func(b blob) bool {
			return b.area() < minCells || !b.bounds().In(differences.Rect.Inset(1)) || !accepts(b.centroid(scale))
		})
		if len(objects) == 0 {
			return g, silhouette{}, errNoBackground
		}
		part = slices.MaxFunc(objects, func(a, b blob) int { return cmp.Compare(a.area(), b.area()) })
		g.contrast = contrastIn(differences, part, 1)
		cutoff = g.cutoff(g.contrast)
	}
	g.area = part.filled().area() * scale * scale
	length := diameter(part.runEnds(scale))
	stroke := min(part.area()/float64(len(part))*scale, part.area()*scale*scale/length)
	g.coarse = min(levelFor(math.Sqrt(g.area), bodyCells), levelFor(stroke, strokeCells))
	g.fine = min(levelFor(length, lengthCells), max(g.coarse-1, 0))
	s := newSilhouette(part.filled(), level)
	s.contrast = g.contrast
	s.ground = ground.at(s.centre)
	return g, s, nil
}

func newSilhouette(cells blob, level int) silhouette {
	scale := scaleOf(level)
	s := silhouette{
		cells:   cells,
		level:   level,
		outline: cells.runEnds(scale),
		centre:  cells.centroid(scale),
		area:    cells.area() * scale * scale,
	}
	s.length = diameter(s.outline)
	s.axis, s.elongation = cells.principalAxis()
	return s
}

// find returns the silhouette of the object whose area is closest to the part's. It prefers the objects for whose
// centroid inWindow returns true. The pyramid must reach g.coarse. The only error is errNoSilhouette.
func (g *segmenter) find(frame pyramid, inWindow func(inspection.Point) bool) (silhouette, error) {
	// largeShare is the share of the frame from which a part and its shadow could be mistaken for the background.
	const largeShare = 0.15
	all := frame[g.coarse].bounds()
	if all.Empty() {
		return silhouette{}, errNoSilhouette
	}
	scale := scaleOf(g.coarse)
	expected := g.area / scale / scale
	ground := fitBackground(frame, g.fine, g.fixtures, expected > largeShare*float64(all.Dx()*all.Dy()))
	differences := ground.subtract(g.coarse, all, g.fixtures)
	var rails []image.Rectangle
	for _, exposure := range [...]float64{1, 0.5} {
		cutoff := g.cutoff(exposure * g.contrast)
		for _, rail := range fullLines(differences, cutoff) {
			erase(differences, rail)
			rails = append(rails, scaled(rail.Inset(-1), 1<<(g.coarse-g.fine)))
		}
		objects := slices.DeleteFunc(above(differences, cutoff).components(), func(b blob) bool {
			size := b.bounds().Size()
			return float64(size.X*size.Y) < minObject*expected
		})
		if len(objects) == 0 {
			continue
		}
		misfit := func(b blob) float64 {
			misfit := 1 - likeness(b.filled().area(), expected)
			if !inWindow(b.centroid(scale)) {
				misfit++
			}
			return misfit
		}
		slices.SortStableFunc(objects, func(a, b blob) int { return cmp.Compare(misfit(a), misfit(b)) })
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
func (g *segmenter) trace(ground *background, rough blob, rails []image.Rectangle) (silhouette, error) {
	factor := 1 << (g.coarse - g.fine)
	all := ground.frame[g.fine].bounds()
	overlap := func(b blob) (pixels int) {
		for _, r := range b {
			if rough.has((r.x1+r.x2)/2/factor, r.y/factor) {
				pixels += r.x2 - r.x1
			}
		}
		return pixels
	}
	// A thin piece of the part may be invisible at the coarse level, so the area grows until it holds the whole part.
	for margin := 2; ; margin *= 4 {
		area := scaled(rough.bounds().Inset(-margin), factor).Intersect(all)
		differences := ground.subtract(g.fine, area, g.fixtures)
		contrast := contrastIn(differences, rough, factor)
		for _, line := range fullLines(differences, g.cutoff(contrast)) {
			if slices.ContainsFunc(rails, line.In) {
				erase(differences, line)
			}
		}
		var part blob
		most := 0
		for _, b := range above(differences, g.cutoff(contrast)).components() {
			if n := overlap(b); n > most {
				part = b
				most = n
			}
		}
		if part == nil {
			return silhouette{}, errNoSilhouette
		}
		if around := part.bounds().Inset(-1); around.Intersect(all).In(area) {
			s := newSilhouette(part.filled(), g.fine)
			s.contrast = contrast
			s.ground = ground.at(s.centre)
			s.cutOff = !around.In(all)
			return s, nil
		}
	}
}
