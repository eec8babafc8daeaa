package count

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// correction says how a region's background is made even before the region is segmented. The zero value changes
// nothing. See ADR 0180.
type correction struct {
	shading bool // shading turns the flat-field correction on.
	// maxRailArea is the largest total area of the rails that are painted over, in square px.
	maxRailArea float64
}

// apply returns a corrected copy of the crop, and how much of the correction was used: the shading is corrected only if
// the fit holds, and used.maxRailArea is the area that was painted over. The light at the region's centre is kept, so
// the key `grey` still notices a lamp that fails.
func (c correction) apply(crop *inspection.SavedCrop) (_ *inspection.SavedCrop, used correction) {
	if c == (correction{}) || crop.Luma.Rect.Empty() {
		return crop, used
	}
	background := backgroundOf(crop)
	whole := background.Frame[0].Bounds()
	centre := background.At(inspection.Point{X: float64(whole.Dx()) / 2, Y: float64(whole.Dy()) / 2}).Luma()
	luma := background.Frame[0]
	used.shading = c.shading && !background.Flat
	// Rails are painted over in one grey level, which suits only a flat background.
	if c.maxRailArea > 0 || used.shading && !isNearlyEven(&background, centre) {
		luma = background.Flatten(0, float64(centre))
	}
	if c.maxRailArea > 0 {
		// If there is more rail than the recipe expects, something else lies across the region, and must be seen.
		if rails := railsOn(&background); rails.Area() <= c.maxRailArea {
			used.maxRailArea = rails.Area()
			vision.Paint(luma.Pix, luma.W, rails, uint8(centre))
		}
	}
	corrected := *crop
	corrected.Luma = &image.Gray{Pix: luma.Pix, Stride: luma.W, Rect: whole}
	return &corrected, used
}

// isNearlyEven reports whether the background differs so little from its grey level at the centre that one threshold
// serves. Such a frame is left as it is, because the fit would mostly follow the objects' own soft shadows.
func isNearlyEven(b *vision.Background, centre int) bool {
	// These limits were chosen on the screws of MVTec AD, whose background varies by up to 8 %.
	const shareOfLight, shareOfContrast = 0.1, 0.2
	_, darkMean, brightMean := vision.HistogramOf(b.Frame[len(b.Frame)-1].Pix).Otsu()
	limit := min(shareOfLight*float64(centre), shareOfContrast*(brightMean-darkMean))
	return !slices.ContainsFunc(inspection.BoxOf(b.Frame[0].Bounds()).Polygon(), func(corner inspection.Point) bool {
		return math.Abs(float64(b.At(corner).Luma()-centre)) > limit
	})
}

// backgroundOf fits the background of a region.
func backgroundOf(crop *inspection.SavedCrop) vision.Background {
	origin := crop.Of.Rect().Min
	polygon := inspection.Polygon(crop.Of.Polygon).Map(func(p inspection.Point) inspection.Point {
		return inspection.Point{X: p.X - float64(origin.X), Y: p.Y - float64(origin.Y)}
	})
	return fitBackground(vision.FromGray(crop.Luma), polygon)
}

// fitBackground fits the background within a polygon. In a box the fit starts from the border, because the objects of a
// full blister outweigh their background. In any other polygon, it leaves out the pixels around the polygon.
func fitBackground(pixels *vision.Raster, polygon []inspection.Point) vision.Background {
	level, outside := samplingOf(pixels, polygon)
	return vision.FitBackground(vision.Pyramid{}.Build(*pixels, level), level, outside, outside == nil)
}

// samplingOf returns the pyramid level at which the background within a polygon is fitted, and the areas that the fit
// must leave out. There are none if the polygon is a box.
func samplingOf(pixels *vision.Raster, polygon []inspection.Point) (level int, outside []inspection.Area) {
	// Shrinking to this many pixels across averages a belt's texture out, but keeps a narrow margin around the objects.
	const across = 64
	level = vision.LevelFor(float64(min(pixels.W, pixels.H)), across)
	box := inspection.Area{Polygon: polygon}.Bounds()
	if len(polygon) < 4 || slices.ContainsFunc(polygon, func(p inspection.Point) bool {
		return p.X != box.X1 && p.X != box.X2 || p.Y != box.Y1 && p.Y != box.Y2
	}) {
		// By the even-odd rule, two closed outlines enclose the area between them.
		outer := inspection.BoxOf(pixels.Bounds().Inset(-1)).Polygon()
		outside = []inspection.Area{{Polygon: slices.Concat(outer, outer[:1], polygon, polygon[:1])}}
	}
	return level, outside
}

// railsOn returns the rails that stand out from a background, including their blurred edges.
func railsOn(b *vision.Background) vision.Region {
	whole := b.Frame[0].Bounds()
	differences := b.Subtract(0, whole, nil)
	standsOut := func(x, y int) bool { return int(differences.GrayAt(x, y).Y) > minContrast+b.Noise }
	rails := vision.NewBitmap(whole.Dx(), whole.Dy())
	for _, p := range vision.Rails(whole, float64(min(rails.W, rails.H)), standsOut) {
		rails.Set[p.Y*rails.W+p.X] = true
	}
	return rails.Region().Dilate(edgeWidth, whole.Size())
}
