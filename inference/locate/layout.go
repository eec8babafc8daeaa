package locate

import (
	"errors"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// layout describes the template to build for a part: the rectangle to crop and the area to inspect. It is positioned
// relative to the seed, the sample image with which all others are aligned.
type layout struct {
	toSeed inspection.Pose
	bounds image.Rectangle
	mask   []inspection.Area // mask is the area to inspect, in template pixels.
	margin float64
	// clutter measures how busy the background is. It is the fraction (0..1) of strong edges that lie outside the
	// inspected area and its margin.
	clutter float64
}

// grid is a square grid laid over the part, so that a cell covers the same spot on the part in every sample image. It
// is defined in the coordinates of one reference image, the seed. Each cell is the size of one thumbnail pixel.
type grid struct {
	origin inspection.Point // origin is the grid's top left corner, in full-resolution pixels.
	cell   float64
	side   int
}

func (g grid) toSeed(p inspection.Point) inspection.Point {
	return inspection.Point{X: g.origin.X + p.X*g.cell, Y: g.origin.Y + p.Y*g.cell}
}

// each calls visit for every cell of the grid, with the cell's index and its position in the thumbnail of a sample
// image. The grid is defined on the seed image, and pose maps the seed image to that sample.
func (g grid) each(pose inspection.Pose, visit func(i int, x, y float64)) {
	first := pose.ToFrame(g.toSeed(inspection.Point{X: 0.5, Y: 0.5}))
	sin, cos := math.Sincos(pose.Angle * math.Pi / 180)
	for i := range g.side * g.side {
		x := float64(i % g.side)
		y := float64(i / g.side)
		visit(i, first.X/g.cell+cos*x-sin*y, first.Y/g.cell+sin*x+cos*y)
	}
}

// occupied returns the cells of g that the part covers, judging by the aligned sample images.
//
// A cell is covered if it differs from the background in at least a quarter of the images, which rules out stains on
// the belt. It is also covered if the median image has an edge there. That finds sections of the part that have the
// same colour as the belt.
func (s *survey) occupied(g grid) vision.Bitmap {
	const minShare = 0.25
	votes := make([]int, g.side*g.side)
	greys := make([][]float64, len(votes))
	layers := 0
	for n, sight := range s.sights {
		t := &s.sample.thumbnails[sight.image]
		for turn := range s.turns() {
			layers++
			g.each(s.poseOf(sight, n+turn), func(i int, x, y float64) {
				if sight.beside.Has(int(x), int(y)) {
					return
				}
				if x >= 0 && y >= 0 && t.foreground.Has(int(x), int(y)) {
					votes[i]++
				}
				if turn == 0 {
					greys[i] = append(greys[i], t.grey.At(x, y))
				}
			})
		}
	}
	median := vision.Raster{W: g.side, H: g.side, Channels: 1}
	// unseen marks the grid cells that are hidden by a neighbouring part in most images.
	unseen := vision.NewBitmap(g.side, g.side)
	for i, values := range greys {
		if 2*len(values) < len(s.sights) {
			unseen.Set[i] = true
			values = []float64{0}
		}
		median.Pix = append(median.Pix, uint8(vision.Quantile(values, 0.5)))
	}
	out := vision.BitmapOf(g.side, g.side, func(i int) bool { return float64(votes[i]) >= minShare*float64(layers) })
	// Extend the part's mask, `out`, with strong edges in the median image. Ignore edges that border the mask: they are
	// only its blurred outline, and could make the mask too wide for the frame.
	const blur = 2 // width of a blurred edge, in grid cells
	strengths := make([]float64, len(votes))
	beside := []float64{0}
	unseen = unseen.Dilate(blur)
	for i, d := range out.DistanceTransform() {
		if d > blur && !unseen.Set[i] {
			strengths[i] = math.Hypot(median.Sobel(i%g.side, i/g.side))
			beside = append(beside, strengths[i])
		}
	}
	// The median image still shows some of the background's texture, so accept only edges that are several times
	// stronger than that texture.
	const safety = 4
	least := max(minStrength, safety*vision.Quantile(beside, 0.5))
	for i, strength := range strengths {
		out.Set[i] = out.Set[i] || strength >= least
	}
	out = out.CloseAndFill(blur)
	if s.nearsBorder(g, out) {
		return withoutSoftShadow(out, &median).CloseAndFill(blur)
	}
	return out
}

// nearsBorder reports whether any of the cells comes close to the frame's border in any sample image.
func (s *survey) nearsBorder(g grid, cells vision.Bitmap) (near bool) {
	const room = 3 // in thumbnail pixels
	for _, sight := range s.sights {
		inner := s.sample.thumbnails[sight.image].grey.Bounds().Inset(room)
		g.each(s.poseOf(sight, 0), func(i int, x, y float64) {
			near = near || cells.Set[i] && !image.Pt(int(x), int(y)).In(inner)
		})
	}
	return near
}

// withoutSoftShadow removes from a mask the cells that can be reached from outside without crossing an edge of the
// median image. A mask must lie within the frame, so a wide shadow in it would refuse parts that are wholly in view.
func withoutSoftShadow(mask vision.Bitmap, median *vision.Raster) vision.Bitmap {
	var inside, outside []float64
	for i, in := range mask.Set {
		if in {
			inside = append(inside, median.Grey(i))
		} else {
			outside = append(outside, median.Grey(i))
		}
	}
	if outside == nil {
		return mask
	}
	ground := vision.Quantile(outside, 0.5)
	contrast := max(ground-vision.Quantile(inside, 0.05), vision.Quantile(inside, 0.95)-ground)
	smooth := vision.NewBitmap(mask.W, mask.H)
	for i, in := range mask.Set {
		isFaint := math.Abs(median.Grey(i)-ground) < contrast/2
		smooth.Set[i] = !in || isFaint && math.Hypot(median.Sobel(i%mask.W, i/mask.W)) < minStrength
	}
	return mask.Difference(mask.Only(smooth.FloodFill(0, make([]bool, len(mask.Set)))))
}

// aroundMask finds the area that the part covers, and returns a template layout that fits this area with a small
// margin.
func (s *survey) aroundMask() (layout, error) {
	const (
		// gridReach is how far from the centre to look for the part, in multiples of the part's radius.
		gridReach = 1.5
		// marginShare is the margin around the mask, as a fraction of the part's radius. It leaves room for burrs and
		// slightly larger parts.
		marginShare = 0.08
		// Separate pieces of the mask are dropped if their area is below minPiece times the area of the largest piece.
		minPiece  = 0.02
		maxPieces = 8
	)
	cell := float64(s.sample.cell)
	half := math.Ceil(gridReach * s.radius / cell)
	g := grid{inspection.Point{X: s.pivot.X - half*cell, Y: s.pivot.Y - half*cell}, cell, 2 * int(half)}
	cells := s.occupied(g)
	pieces := cells.Components()
	if len(pieces) == 0 {
		return layout{}, errNoBackground
	}
	lay := layout{margin: math.Ceil(max(marginShare*s.radius, 3*cell))}
	var outlines []inspection.Area
	kept := vision.NewBitmap(g.side, g.side)
	for _, piece := range pieces[:min(len(pieces), maxPieces)] {
		if float64(len(piece)) >= max(minPiece*float64(len(pieces[0])), 9) {
			outlines = append(outlines, mapped(inspection.Area{Polygon: cells.Contour(piece[0])}, g.toSeed))
			cells.FloodFill(piece[0], kept.Set)
		}
	}
	if len(outlines) == 0 {
		return layout{}, errNoBackground
	}
	lay.clutter = s.clutter(g, distancesOf(kept), lay.margin)
	turn, box := s.upright(outlines)
	box = grown(box, lay.margin)
	lay.bounds = image.Rect(0, 0, int(math.Ceil(box.W())), int(math.Ceil(box.H())))
	centre := centreOf(box)
	corner := inspection.Pose{X: centre.X - float64(lay.bounds.Dx())/2, Y: centre.Y - float64(lay.bounds.Dy())/2}
	lay.toSeed = then(corner, turn)
	for _, a := range outlines {
		lay.mask = append(lay.mask,
			inspection.Area{Polygon: simplify(mapped(a, lay.toSeed.ToTemplate).Polygon, 1.2*cell)})
	}
	return lay, nil
}

// upright rotates the outlines to minimise their bounding box. It returns that box, and the rotation from template
// coordinates back to the original coordinates.
//
// For a symmetric part, the box is centred on the axis of symmetry, so that the part stays in place when a crop is
// rotated.
func (s *survey) upright(outlines []inspection.Area) (turn inspection.Pose, box inspection.Box) {
	const worthwhile = 0.95 // rotate only if the box shrinks below this fraction of its area
	var hull inspection.Area
	for _, a := range outlines {
		hull.Polygon = inspection.ConvexHull(append(hull.Polygon, a.Polygon...))
	}
	boxAt := func(p inspection.Pose) inspection.Box {
		b := mapped(hull, p.ToTemplate).Bounds()
		if s.equal == 0 {
			return b
		}
		axis := p.ToTemplate(s.axis)
		if b = centredOn(axis, b); s.equal == 2 {
			return b
		}
		return boxAround(axis, max(b.W(), b.H())/2, max(b.W(), b.H())/2)
	}
	box = boxAt(turn)
	limit := worthwhile * box.W() * box.H()
	for quarter := -180; quarter < 180; quarter++ {
		p := inspection.Pose{Angle: float64(quarter) / 4}
		if b := boxAt(p); b.W()*b.H() < limit {
			turn = p
			box = b
			limit = b.W() * b.H()
		}
	}
	return turn, box
}

// clutter measures how busy the background is, as the fraction of strong edges that lie more than `margin` pixels
// outside the part. It returns the median over all images.
func (s *survey) clutter(g grid, mask distances, margin float64) float64 {
	const strong = 3 * minStrength
	var shares []float64
	for _, sight := range s.sights {
		t := &s.sample.thumbnails[sight.image]
		pose := s.poseOf(sight, 0)
		var all, beyond float64
		for i := range t.grey.Pix {
			if gx, gy := t.grey.Sobel(i%t.grey.W, i/t.grey.W); gx*gx+gy*gy < strong*strong || sight.beside.Set[i] {
				continue
			}
			all++
			p := pose.ToTemplate(inspection.Point{X: float64(i%t.grey.W) * g.cell, Y: float64(i/t.grey.W) * g.cell})
			p = inspection.Point{X: (p.X - g.origin.X) / g.cell, Y: (p.Y - g.origin.Y) / g.cell}
			if mask.to(p) > margin/g.cell {
				beyond++
			}
		}
		shares = append(shares, beyond/max(all, 1))
	}
	return vision.Quantile(shares, 0.5)
}

// commonArea lays out a template for a part that fills the frame. The template covers the central area that is visible
// in every sample image. It is made slightly smaller, because later parts may be shifted further.
func (s *survey) commonArea() (layout, error) {
	const room, least = 0.95, 0.3
	centre := inspection.Point{X: float64(s.seed.W) / 2, Y: float64(s.seed.H) / 2}
	w := centre.X
	h := centre.Y
	if s.equal != 0 {
		centre = s.axis
		w = min(w, h)
		h = w
	}
	for share := 1.0; share >= least; share -= 0.01 {
		box := boxAround(centre, share*w, share*h)
		leavesFrame := func(sight sight) bool {
			f := s.sample.frames[sight.image]
			return !inFrame(inspection.BoxArea(box), s.poseOf(sight, 0).ToFrame, image.Pt(f.Width(), f.Height()))
		}
		if slices.ContainsFunc(s.sights, leavesFrame) {
			continue
		}
		size := image.Pt(int(room*box.W()), int(room*box.H()))
		return layout{
			toSeed: inspection.Pose{X: centre.X - float64(size.X)/2, Y: centre.Y - float64(size.Y)/2},
			bounds: image.Rectangle{Max: size},
		}, nil
	}
	return layout{}, errors.New("the images show too little of the part in common: widen the camera's field of view")
}
