package locate

import (
	"cmp"
	"context"
	"image"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// contents describes the parts and other objects in one sample image.
type contents struct {
	parts []inspection.Point // parts contains the centre of each fully visible part, in frame pixels.
	// belt contains measurements of the background. Do not read its pixel data, which the next search overwrites.
	belt *belt
	// objects lists the visible objects that are not in `parts`. Each is a list of pixel indices in the downscaled
	// frame.
	objects [][]int
	// cells is a bitmap of the pixels in `objects`. It also includes objects that are too small for that list.
	cells vision.Bitmap
}

func (l edgeFinder) contents(s *scratch, frame vision.Raster) (c contents, ok bool) {
	var parts []match
	for _, m := range l.search(s, frame) {
		known := slices.ContainsFunc(parts, func(p match) bool { return l.samePart(p, m) })
		if known || m.score < l.spec.MinScore || l.fault(m, image.Pt(frame.W, frame.H)) != nil {
			continue
		}
		parts = append(parts, m)
		c.parts = append(c.parts, l.centre(m))
		b := l.beltAround(s.frame, m)
		c.belt = cmp.Or(c.belt, b)
		c.belt.explained = c.belt.explained.Union(b.explained)
	}
	if c.belt == nil {
		return c, false
	}
	c.objects = c.belt.objects(minObject)
	c.cells = c.belt.objectCells()
	return c, true
}

// contents takes the part that is nearest to the middle of the frame, and counts its neighbours as other objects.
func (l silhouetteFinder) contents(s *scratch, frame vision.Raster) (c contents, ok bool) {
	part, err := l.findSilhouette(s, frame)
	if err != nil {
		return c, false
	}
	cell := vision.ScaleOf(l.blob.coarse)
	centres := []inspection.Point{part.centre}
	for _, other := range part.others {
		if checkLimits("area", other.FillUp().Area()*cell*cell, l.spec.AreaPx) == nil {
			centres = append(centres, other.Centroid(cell))
		}
	}
	nearest := slices.MinFunc(centres, byDistanceFrom(centreOf(inspection.BoxOf(frame.Bounds()))))
	if nearest != part.centre {
		isNearest := func(p inspection.Point) bool { return distance(p, nearest) < cell }
		if part, err = l.blob.find(s.frame, isNearest); err != nil {
			return c, false
		}
	}
	b := l.beltBeside(&part)
	return contents{[]inspection.Point{part.centre}, b, b.objects(minObject), b.objectCells()}, true
}

// explainObjects adjusts the proposal so that other objects in the sample images do not make locating fail. It declares
// objects that never move to be fixed machinery, and narrows the search window to exclude neighbouring parts.
func (s *Sample) explainObjects(ctx context.Context, frame image.Rectangle, proposal *Proposal) error {
	ref := &proposal.Reference
	l, err := New(s.worker, *ref, TemplateKey)
	if err != nil {
		return err
	}
	var memory scratch
	var images []contents
	for _, f := range s.frames {
		if err := ctx.Err(); err != nil {
			return err
		}
		if c, ok := l.finder.contents(&memory, rasterOf(f)); ok && image.Pt(f.Width(), f.Height()) == frame.Max {
			images = append(images, c)
		}
	}
	if len(images) < 2 {
		return nil
	}
	fixed := fixedCells(images)
	for _, piece := range fixed.Components() {
		for _, r := range cover(fixed, piece, 4) {
			ref.Fixtures = append(ref.Fixtures, inspection.BoxArea(inspection.BoxOf(scaled(r, 1<<l.body.level))))
		}
	}
	ref.Fixtures = ref.Fixtures[:min(len(ref.Fixtures), inspection.MaxAreas)]

	trigger := triggerPoint(images, centreOf(inspection.BoxOf(frame)))
	var announced inspection.Area
	var neighbours, pitches []inspection.Point
	for _, c := range images {
		slices.SortFunc(c.parts, byDistanceFrom(trigger))
		announced.Polygon = append(announced.Polygon, c.parts[0])
		others := slices.Clone(c.parts[1:])
		for _, cells := range c.objects {
			cells = slices.DeleteFunc(cells, func(i int) bool { return fixed.Set[i] })
			if float64(len(cells)) >= minObject*c.belt.area {
				others = append(others, c.belt.centreOf(cells...))
			}
		}
		if len(others) > 0 {
			nearest := slices.MinFunc(others, byDistanceFrom(c.parts[0]))
			pitches = append(pitches, inspection.Point{X: nearest.X - c.parts[0].X, Y: nearest.Y - c.parts[0].Y})
			neighbours = append(neighbours, others...)
		}
	}
	seen := announced.Bounds()
	if len(pitches) > 0 && l.containsTwo(seen, pitches, len(images)) {
		proposal.Scattered = true
		return nil
	}
	// Add a margin around the part positions seen so far, because production will vary more than the sample. To keep
	// neighbouring parts out, the margin reaches at most halfway to the nearest one.
	room := math.Inf(1)
	for _, p := range neighbours {
		if gap := beyond(seen, p); gap > 0 {
			room = min(room, gap/2, max(l.radius, seen.W(), seen.H())/2)
		}
	}
	if !math.IsInf(room, 1) {
		window := wholePixels(grown(seen, room)).Intersect(frame)
		ref.Window = []inspection.Area{inspection.BoxArea(inspection.BoxOf(window))}
	}
	return nil
}

// containsTwo reports whether two neighbouring parts could both have their centres inside box. Such a box is too large
// to single out the part that triggered the camera.
// Each entry in `pitches` is the offset from the part to its nearest neighbour in one sample image, in pixels. Images
// without a neighbour have no entry.
func (l *Locator) containsTwo(box inspection.Box, pitches []inspection.Point, images int) bool {
	// There are too few samples to estimate the spacing of the parts. Assume the worst case, in which parts touch.
	if float64(len(pitches)) <= max(2*worstShare*float64(images), 1) {
		return max(box.W(), box.H()) >= min(l.part.W(), l.part.H())
	}
	reach := boxAround(inspection.Point{}, box.W(), box.H())
	fit := countFunc(pitches, func(p inspection.Point) bool { return beyond(reach, p) <= 0 })
	return 2*fit >= len(pitches)
}

// fixedCells returns a downscaled bitmap of the stationary objects, which cover the same pixels in nearly all images.
// Neighbouring parts on a conveyor are not included, because even evenly spaced parts shift from image to image.
func fixedCells(images []contents) vision.Bitmap {
	common := vision.NewBitmap(images[0].cells.W, images[0].cells.H)
	shares := make([]float64, len(common.Set))
	for i := range shares {
		shown := float64(countFunc(images, func(c contents) bool { return c.cells.Set[i] }))
		visible := float64(countFunc(images, func(c contents) bool { return !c.belt.explained.Set[i] }))
		// shares[i] is how often the pixel shows an object when the inspected part does not cover it.
		//
		// The divisor has a lower bound, which reduces the share for pixels that the part often covers. An object in
		// such a place is probably another part, not machinery.
		shares[i] = shown / max(visible, (1-2*worstShare)*float64(len(images)))
		common.Set[i] = shares[i] > 2*worstShare
	}
	for _, piece := range common.Components() {
		const steady = 0.85
		mean := floats.Sum(valuesOf(piece, func(i int) float64 { return shares[i] })) / float64(len(piece))
		for _, i := range piece {
			common.Set[i] = mean >= steady
		}
	}
	return common.Dilate(1)
}

// triggerPoint estimates where a part is when it triggers the camera. It looks for a point that is close to a part in
// every image. With regularly spaced parts there are several such points, so it favours the middle of the frame.
func triggerPoint(images []contents, middle inspection.Point) (best inspection.Point) {
	const middleWeight = 0.25
	least := math.Inf(1)
	for _, candidates := range images {
		for _, p := range candidates.parts {
			cost := middleWeight * distance(p, middle)
			for _, c := range images {
				cost += distance(p, slices.MinFunc(c.parts, byDistanceFrom(p))) / float64(len(images))
			}
			if cost < least {
				best = p
				least = cost
			}
		}
	}
	return best
}

func byDistanceFrom(p inspection.Point) func(a, b inspection.Point) int {
	return func(a, b inspection.Point) int { return cmp.Compare(distance(a, p), distance(b, p)) }
}

// beside returns a mask of the objects other than the part, whose centre is given. It includes each separate shape that
// touches the image's border or has over 80% of the part's area. The mask is enlarged slightly to cover blurred edges.
func (t *thumbnail) beside(part inspection.Point) vision.Bitmap {
	const blur, alike = 2, 0.8
	f := t.foreground
	out := vision.NewBitmap(f.W, f.H)
	inner := image.Rect(1, 1, f.W-1, f.H-1)
	pieces := f.Components()
	off := func(piece []int) float64 { return distance(centreOf(inspection.BoxOf(f.BoundsOf(piece))), part) }
	if len(pieces) == 0 {
		return out
	}
	large := slices.DeleteFunc(slices.Clone(pieces), func(p []int) bool { return 4*len(p) < len(t.part) })
	own := slices.MinFunc(large, func(a, b []int) int { return cmp.Compare(off(a), off(b)) })
	for _, piece := range pieces {
		if piece[0] != own[0] && (float64(len(piece)) > alike*float64(len(own)) || !f.BoundsOf(piece).In(inner)) {
			out.Fill(piece)
		}
	}
	return out.Dilate(blur).Difference(f.Only(own))
}

// cover returns a few rectangles that together enclose the pixels tightly. It starts from the bounding box and halves
// it recursively, up to `depth` levels deep.
func cover(b vision.Bitmap, pixels []int, depth int) []image.Rectangle {
	r := b.BoundsOf(pixels)
	if depth == 0 || 4*len(pixels) >= 3*r.Dx()*r.Dy() {
		return []image.Rectangle{r}
	}
	var halves [2][]int
	for _, i := range pixels {
		half := 2 * (i/b.W - r.Min.Y) / r.Dy()
		if r.Dx() > r.Dy() {
			half = 2 * (i%b.W - r.Min.X) / r.Dx()
		}
		halves[half] = append(halves[half], i)
	}
	return append(cover(b, halves[0], depth-1), cover(b, halves[1], depth-1)...)
}
