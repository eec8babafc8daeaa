package locate

import (
	"image"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// PartBox returns the bounding box of the part in an image, in pixels, and needs no template. A product may consist of
// separate pieces, such as tablets, so the box contains all large objects that lie wholly in the image. The result is
// false unless plain background surrounds the box, because the box could otherwise show only a detail of the part.
func PartBox(im *imaging.Image) (inspection.Box, bool) {
	// At most maxClutter of the band around the box may be foreground. The band's width is in pixels of the thumbnail.
	// Both numbers were chosen on photographs of screws, capsules and castings, and of surfaces that fill the image.
	const band, maxClutter = 12, 0.03
	// The lowest threshold comes first, because the box should rather contain a shadow than lose a pale end.
	for _, threshold := range []float64{0.2, 0.35, 0.5} {
		g, part, err := newSegmenter(rasterOf(im), threshold, func(inspection.Point) bool { return true })
		if err != nil {
			continue
		}
		foregroundIn := func(r image.Rectangle) vision.Region {
			return vision.Threshold(part.ground.Subtract(part.level, r, nil), g.cutoff(g.contrast))
		}
		all := part.ground.Frame[part.level].Bounds()
		box := part.cells.Bounds()
		for _, piece := range foregroundIn(all).Components() {
			if piece.FillUp().Area() >= minObject*part.cells.Area() && piece.Bounds().In(all.Inset(1)) {
				box = box.Union(piece.Bounds())
			}
		}
		around := box.Inset(-band).Intersect(all)
		clutter := foregroundIn(around).Area() - foregroundIn(box).Area()
		if clutter <= maxClutter*float64(around.Dx()*around.Dy()-box.Dx()*box.Dy()) {
			return inspection.BoxOf(scaled(box, 1<<part.level)), true
		}
	}
	return inspection.Box{}, false
}
