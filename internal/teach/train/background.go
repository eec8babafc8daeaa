package train

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
)

// minOnPart is the fraction of a predicted defect's box that must overlap the inspected object. Below that, the model
// probably reacted to the background. The value is low because even the box around a real chip in the rim is mostly
// background.
const minOnPart = 0.3

// Background describes the area around the parts in a model's training images. It is zero if the parts fill the images.
type Background struct {
	// Guesses names the defective images in which the model's best guess at the defect lies on the background, off the
	// part.
	Guesses []string
	// Outline is a polygon that encloses the part in all images, or nil if the background does not vary. It is in whole
	// pixels of the most common image size.
	Outline inspection.Polygon
}

// Background analyses the background of the training images. It is meant for a model's first version.
func (m *Model) Background() (b Background) {
	var all []graph.Silhouette
	for _, p := range m.Images {
		if !p.Excluded {
			all = append(all, graph.SilhouetteOf(p.Resized))
		}
	}
	if !graph.OnBackground(all) {
		return b
	}
	for _, d := range m.Defects {
		s := graph.SilhouetteOf(d.Resized)
		all = append(all, s)
		if s.Hull == nil || s.Hull.Clip(d.peak.Polygon()).Area() < minOnPart*d.peak.W()*d.peak.H() {
			b.Guesses = append(b.Guesses, d.Name)
		}
	}
	frame := m.Frames[0]
	b.Outline = graph.ProposeOutline(all).Map(func(p inspection.Point) inspection.Point {
		return inspection.Point{X: math.Round(p.X * float64(frame.Width)), Y: math.Round(p.Y * float64(frame.Height))}
	})
	return b
}

// Outside returns polygons that together cover everything outside the outline's convex hull. A polygon cannot have a
// hole, so the area is split into up to four pieces, one for each corner of the frame.
func Outside(outline []inspection.Point, frame inspection.Size) (pieces []inspection.Polygon) {
	if len(outline) == 0 {
		return nil
	}
	size := inspection.Point{X: float64(frame.Width), Y: float64(frame.Height)}
	for _, corner := range (inspection.Box{X2: size.X, Y2: size.Y}).Polygon() {
		// mirror flips points so that the current corner becomes the origin. A second call flips them back.
		mirror := func(points []inspection.Point) (mirrored []inspection.Point) {
			for _, p := range points {
				mirrored = append(mirrored, inspection.Point{X: math.Abs(corner.X - p.X), Y: math.Abs(corner.Y - p.Y)})
			}
			return mirrored
		}
		if piece := beforeHull(inspection.ConvexHull(mirror(outline))); math.Abs(piece.Area()) >= 1 {
			pieces = append(pieces, mirror(piece))
		}
	}
	return pieces
}

// beforeHull returns the polygon that fills the image's top left corner, up to a convex hull. If the hull's left side
// is vertical or its top is horizontal, the polygon extends along that whole side, unless the side lies on the image's
// edge.
// The hull must run clockwise from its leftmost vertex (the upper one, if there are two).
func beforeHull(hull inspection.Polygon) inspection.Polygon {
	chain := inspection.Polygon{hull[0]}
	if last := hull[len(hull)-1]; last.X == hull[0].X && last.X > 0 {
		chain = inspection.Polygon{last, hull[0]}
	}
	for _, p := range hull[1:] {
		if before := chain[len(chain)-1]; p.Y > before.Y || before.Y == 0 {
			break
		}
		chain = append(chain, p)
	}
	piece := slices.Concat(inspection.Polygon{{}, {Y: chain[0].Y}}, chain)
	return slices.Compact(append(piece, inspection.Point{X: chain[len(chain)-1].X}))
}

// BlindBoxes converts a recipe's excluded regions into boxes for Request.Ignore, for frames of the given size. A
// rectangle becomes one box, and any other polygon is filled with horizontal strips.
func BlindBoxes(r *inspection.Recipe, frame inspection.Size) (boxes []inspection.Box) {
	const steps = 48 // Polygons are approximated on a grid of 48 x 48 cells.
	dx := math.Ceil(float64(frame.Width) / steps)
	dy := math.Ceil(float64(frame.Height) / steps)
	for _, g := range r.Regions {
		bounds := inspection.BoxOf(g.Rect())
		if !g.Exclude {
			continue
		}
		if r.Excludes(frame, bounds) {
			boxes = append(boxes, bounds)
			continue
		}
		// Approximate the polygon with horizontal strips. The model ignores a pixel only if it lies wholly inside one
		// strip, so the strips overlap to cover the pixels at their seams.
		for y := bounds.Y1; y < bounds.Y2; y += dy {
			strip := inspection.Box{X1: bounds.X1, Y1: y, Y2: min(y+dy+math.Ceil(dy/2), bounds.Y2)}
			for x := bounds.X1; x < bounds.X2; x += dx {
				strip.X2 = min(x+dx, bounds.X2)
				switch {
				case !r.Excludes(frame, strip):
					strip.X1 = strip.X2
				case strip.X1 == x:
					boxes = append(boxes, strip)
				default:
					boxes[len(boxes)-1] = strip
				}
			}
		}
	}
	return boxes
}
