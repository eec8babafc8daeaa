package count

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// fittedScene lends the finder's model of the background to a taught detector. It is made from the detector's input, whose
// resolution suits the objects, and which is all that a reduced frame keeps.
type fittedScene struct {
	fitted  contrastMap // The background is fitted, but not subtracted.
	toCells func(inspection.Point) inspection.Point
}

// NewScene fits the background of a detector's input. The input shows a crop as `place` says, and `pose` maps that crop
// to the frame. Only the polygon `searched` is looked at, which is in pixels of the crop. The result does not refer to
// the input's pixels.
func NewScene(
	input inspection.Pixels, place inspection.Placement, pose inspection.Pose, searched inspection.Polygon,
) inspection.Scene {
	const cellsAcross = 512
	toInput := func(p inspection.Point) inspection.Point {
		return inspection.Point{X: p.X*place.ScaleX + place.OffsetX, Y: p.Y*place.ScaleY + place.OffsetY}
	}
	crop := &inspection.SavedCrop{Of: inspection.Region{Polygon: searched.Map(toInput)}, Pixels: input}
	area := crop.Of.Rect()
	m := reducedRegion(crop, (max(area.Dx(), area.Dy())-1)/cellsAcross+1)
	cellToInput := m.toFrame
	m.toFrame = func(p inspection.Point) inspection.Point { return pose.ToFrame(place.PointToFrame(cellToInput(p))) }
	m.cellArea /= place.ScaleX * place.ScaleY
	return &fittedScene{fitted: *m, toCells: func(p inspection.Point) inspection.Point {
		p = toInput(pose.ToTemplate(p))
		return inspection.Point{
			X: (p.X - float64(area.Min.X)) * float64(m.size.X) / float64(area.Dx()),
			Y: (p.Y - float64(area.Min.Y)) * float64(m.size.Y) / float64(area.Dy()),
		}
	}}
}

// Colour implements inspection.Scene.
func (s *fittedScene) Colour() [3]int { return s.fitted.atCentre(&s.fitted.background) }

// Subtract implements inspection.Scene.
func (s *fittedScene) Subtract(b inspection.Background) inspection.Foreground {
	f := foreground{m: new(s.fitted), toCells: s.toCells, finder: finder{
		background:      new(vision.Colour(b.Colour)),
		foreignContrast: defaultForeignContrast,
		minArea:         b.MaxDustPx / dustShare,
		maxDust:         b.MaxDustPx,
	}}
	// The fit must not depend on the stated contrast, because teaching measures the objects before it chooses that.
	f.finder.correctFit(f.m)
	f.finder.foreignContrast = b.ForeignContrast
	f.m.subtract(b.Colour)
	f.smooth = boxFilter(f.m.either)
	f.border = f.m.border()
	return f
}

type foreground struct {
	m       *contrastMap
	smooth  *image.Gray
	border  vision.Region
	finder  finder
	toCells func(inspection.Point) inspection.Point
}

// cellsIn returns the cells of a box that has grown on each side by a share of its size.
func (f foreground) cellsIn(b inspection.Box, growth float64) (cells vision.Region) {
	x, y := growth*b.W(), growth*b.H()
	grown := inspection.Box{X1: b.X1 - x, Y1: b.Y1 - y, X2: b.X2 + x, Y2: b.Y2 + y}
	return cellsOf(grown.Polygon().Map(f.toCells), f.m.size).Intersection(f.m.domain)
}

// Measure implements inspection.Foreground. The object consists of the cells that have a good share of the highest
// contrast in its box, so it needs no stated threshold. The mean is steadier than the median for a part with two tones.
func (f foreground) Measure(b inspection.Box) (greyLevel, silhouette float64, isCut bool) {
	const highest, share = 0.95, 0.4
	box := f.cellsIn(b, 0)
	if len(box) == 0 {
		return 0, 0, true
	}
	least := share * float64(box.Histogram(f.smooth).Quantile(highest))
	material := box.Select(f.smooth, func(v uint8) bool { return float64(v) >= least })
	// The convex hull does not change if a highlight breaks the object into pieces.
	silhouette = inspection.ConvexHull(material.RunEnds(1)).Area() * f.m.cellArea
	sum, n := 0.0, 0.0
	for grey, cells := range f.m.greyLevels(material) {
		sum += float64(grey) * cells
		n += cells
	}
	return f.m.relit(uint8(math.Round(sum/n)), material.Centroid(1)), silhouette, overlap(material, f.border)
}

// Between implements inspection.Foreground.
func (f foreground) Between(boxes []inspection.Box) (objects []inspection.Object) {
	// A detector's box is seldom exact, so an object may reach this far beyond it, as a share of the box's size.
	const reach = 0.25
	var inside, around []vision.Region
	for _, b := range boxes {
		inside = append(inside, f.cellsIn(b, 0))
		around = append(around, f.cellsIn(b, reach))
	}
	boxed := vision.Union(inside...)
	attached := slices.DeleteFunc(f.m.above(f.smooth, f.finder.foreignContrast).Components(),
		func(cells vision.Region) bool { return !overlap(cells, boxed) })
	seen := vision.Union(boxed, vision.Union(attached...).Intersection(vision.Union(around...)))
	var found census
	f.finder.addForeignBlobs(&found, f.m, f.smooth, seen, nil)
	if !found.refusal.IsZero() || found.specks > maxSpecks {
		return []inspection.Object{f.m.measure(f.m.domain, f.m.domain.Difference(seen)).object}
	}
	for _, b := range slices.Backward(slices.SortedStableFunc(slices.Values(found.unknown), byArea)) {
		objects = append(objects, b.object)
	}
	return objects
}
