package locate

import (
	"fmt"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

const (
	// minObject is the smallest stray object that causes an error, as a fraction of the part's area. It is a little
	// below 0.25, so that an object of a quarter of the part's size is caught despite measurement error.
	minObject = 0.22
	// The search for stray objects uses a downscaled frame. In that frame, the part must have an area of at least
	// bodyCells² pixels, and a mean width of at least bodyWidthCells pixels.
	bodyCells, bodyWidthCells = 16, 4
	// deepestShadow is the brightness of the darkest expected shadow, relative to the lit surface.
	deepestShadow = 0.4
	// minTint is used to tell an object from a shadow, which changes brightness but not hue. A colour difference above
	// minTint means a different surface. The scale is 0..255, as for pixel values.
	minTint = 30
)

// body is the area that the part occupies in the template. It can be larger than the mask, which covers only the
// inspected area.
type body struct {
	distances
	cell   float64 // cell is the factor by which the distance map is smaller than the template.
	box    inspection.Box
	fills  bool    // fills is true if there is no mask and the part extends to the template's border.
	level  int     // level is the level of the image pyramid that is searched for stray objects.
	length float64 // diagonal of the part's bounding box, in pixels
	width  float64 // mean width in pixels
}

// newBody finds the whole area that the part occupies in the template. It starts from the inspected area (mask), and
// adds all connected foreground pixels. If there is no mask, it starts from the convex hull of the edges in s.
func newBody(template vision.Raster, mask []inspection.Area, s *shape) body {
	factor := (max(template.W, template.H) + thumbnailSide - 1) / thumbnailSide
	foreground := newThumbnail(template, factor).foreground
	b := body{cell: float64(factor)}
	core := vision.NewBitmap(foreground.W, foreground.H)
	core.FillAreas(mask, b.cell)
	if len(mask) == 0 {
		core.FillAreas([]inspection.Area{s.hull}, b.cell)
	}
	all := vision.NewBitmap(core.W, core.H)
	for i, in := range core.Set {
		if in {
			foreground.FloodFill(i, all.Set)
			all.Set[i] = true
		}
	}
	b.fills = len(mask) == 0 && slices.ContainsFunc(vision.Border(all.W, all.H), func(i int) bool { return all.Set[i] })
	cells := all.Region()
	b.distances = distancesOf(all)
	b.box = inspection.BoxOf(scaled(cells.Bounds(), factor))
	b.length = max(math.Hypot(b.box.W(), b.box.H()), 1)
	area := cells.Area() * b.cell * b.cell
	b.width = area / b.length
	b.level = min(vision.LevelFor(math.Sqrt(area), bodyCells), vision.LevelFor(b.width, bodyWidthCells))
	return b
}

// distanceTo returns roughly how many pixels p, in template coordinates, is away from the part.
func (b *body) distanceTo(p inspection.Point) float64 {
	outside := max(beyond(b.box, p), 0)
	p.X = min(max(p.X, b.box.X1), b.box.X2-1) / b.cell
	p.Y = min(max(p.Y, b.box.Y1), b.box.Y2-1) / b.cell
	return outside + b.cell*b.to(p)
}

func (b *body) near(p inspection.Point, limit float64) bool { return b.distanceTo(p) <= limit }

// belt is a downscaled frame in even light, which is searched for objects other than the located part. Its pixels are
// called cells. Contrasts are measured relative to the part in the same frame, so exposure does not matter.
type belt struct {
	vision.Raster
	ground    *vision.Background
	light     vision.Colour // light is the colour that the background has at the part, and all over the belt.
	level     int
	explained vision.Bitmap // explained marks the pixels that are covered by the part or by known machinery.
	rim       []int         // rim lists the pixels in a thin ring of background around the part.
	surface   vision.Colour // surface is the colour from which objects stand out: the background, or a carrier.
	grey      float64       // grey value of the surface
	// noise is how far a pixel may differ from the background's grey value and still count as background.
	noise float64

	part     []int   // part lists those pixels of the part that stand out from the background.
	area     float64 // the part's area, in pixels of the downscaled frame
	length   float64 // the part's length, in pixels of the downscaled frame
	contrast float64 // contrast is the part's typical grey value minus the grey value of the background.
	tinted   bool    // true if the part and the background have different hues
	// coloured lists objects that are already known by their hue, and that the search in grey might miss.
	coloured [][]int
}

// newBelt prepares the search for stray objects, by measuring a part and the background around it. For each cell in
// `around`, ringOf returns 0 on the part, 1 on its blurred outline, 2 on the rim beyond that, and more further out.
func (l *Locator) newBelt(
	ground *vision.Background, part inspection.Point, around image.Rectangle, ringOf func(x, y int) int,
) *belt {
	cell := vision.ScaleOf(l.body.level)
	b := &belt{ground: ground, light: ground.At(part), level: l.body.level, length: l.body.length / cell}
	b.Raster = ground.Flatten(b.level, float64(b.light.Luma()))
	b.explained = vision.NewBitmap(b.W, b.H)
	if ground.Frame[0].Bounds() == l.bounds {
		copy(b.explained.Set, l.scenery.Set)
	}
	b.explained.FillAreas(l.fixtures, cell)
	var covered []int
	for y := max(around.Min.Y, 0); y < min(around.Max.Y, b.H); y++ {
		for x := max(around.Min.X, 0); x < min(around.Max.X, b.W); x++ {
			switch i := y*b.W + x; ringOf(x, y) {
			case 0:
				covered = append(covered, i)
			case 1:
				b.explained.Set[i] = true
			case 2:
				b.rim = append(b.rim, i)
			}
		}
	}
	b.explained.Fill(covered)
	b.measureBelt()
	b.measurePart(covered)
	if l.body.fills {
		b.area = float64(len(covered))
	}
	return b
}

// cellsAround returns the cells of the belt that a polygon of the frame touches, with room for the rim.
func (l *Locator) cellsAround(polygon inspection.Polygon) image.Rectangle {
	box := wholePixels(polygon.Bounds())
	return image.Rectangle{Min: box.Min.Div(1 << l.body.level), Max: box.Max.Div(1 << l.body.level)}.Inset(-4)
}

// beltAround fits the background around a part that was matched by its edges, and returns the part's belt.
func (l *Locator) beltAround(frame vision.Pyramid, m match) *belt {
	box := mapped(inspection.BoxArea(l.body.box), l.pose(m).ToFrame)
	ground := vision.FitBackground(frame, l.body.level, append(slices.Clip(l.fixtures), box), false)
	cell := vision.ScaleOf(l.body.level)
	back := newPlacement(m.at, l.pivot, -m.angle, false)
	return l.newBelt(&ground, m.at, l.cellsAround(box.Polygon), func(x, y int) int {
		p := back.point(inspection.Point{X: (float64(x) + 0.5) * cell, Y: (float64(y) + 0.5) * cell})
		return int(math.Ceil(min(l.body.distanceTo(p)/cell, 3)))
	})
}

// measureBelt chooses the surface from which objects must stand out. That is the frame's background, unless the part
// lies on a clearly different surface that extends to the frame's border, such as a narrow belt between wide sides. A
// tray does not reach the border, and the part's own soft shadow is too uneven to differ clearly.
func (b *belt) measureBelt() {
	b.measureRim()
	isOther := b.ground.Flat || math.Abs(b.grey-float64(b.light.Luma())) > 2*b.noise
	border := slices.DeleteFunc(vision.Border(b.W, b.H), func(i int) bool { return b.difference(i) > b.noise })
	if !isOther || float64(len(border)) < b.length/2 {
		b.setSurface(b.light, b.ground.Noise)
	}
}

// measureRim takes the surface from a ring of pixels around the part.
func (b *belt) measureRim() {
	points := valuesOf(b.rim, func(i int) inspection.Point { return b.centreOf(i) })
	b.setSurface(b.ground.Surface(b.level, points, b.light))
}

func (b *belt) setSurface(colour vision.Colour, noise int) {
	b.surface = colour
	b.grey = float64(colour.Luma())
	b.noise = max(b.Lowered(minStrength), 2*float64(noise))
}

func (b *belt) colourOf(cell int) vision.Colour {
	return b.ground.Frame.ColourAt(0, b.centreOf(cell))
}

func (b *belt) difference(cell int) float64 { return math.Abs(float64(b.Pix[cell]) - b.grey) }

// measurePart measures the part's area, contrast and hue from the pixels in `covered`. It ignores pixels that look like
// the background, for example in holes or where the mask is larger than the part.
func (b *belt) measurePart(covered []int) {
	// These defaults apply if no pixel of the part differs from the background by more than the noise.
	b.area = float64(len(covered)) / 4
	b.contrast = b.noise
	b.part = slices.DeleteFunc(covered, func(i int) bool { return b.difference(i) <= b.noise })
	if len(b.part) == 0 {
		return
	}
	differences := vision.HistogramOf(valuesOf(b.part, func(i int) uint8 { return uint8(b.difference(i)) }))
	median := float64(differences.Quantile(0.5))
	typical := b.part[slices.IndexFunc(b.part, func(i int) bool { return b.difference(i) == median })]
	b.contrast = float64(b.Pix[typical]) - b.grey
	b.part = slices.DeleteFunc(b.part, func(i int) bool { return b.difference(i) < median/3 })
	b.area = max(b.area, float64(len(b.part)))
	tint := 0.0
	for _, i := range b.part {
		tint += b.colourOf(i).Tint(b.surface) / float64(len(b.part))
	}
	b.tinted = tint > b.Lowered(2*minTint)
}

// centreOf takes pixel indices in the downscaled frame, and returns their centroid in full-resolution coordinates.
func (b *belt) centreOf(cells ...int) (p inspection.Point) {
	weight := vision.ScaleOf(b.level) / float64(len(cells))
	for _, i := range cells {
		p.X += (float64(i%b.W) + 0.5) * weight
		p.Y += (float64(i/b.W) + 0.5) * weight
	}
	return p
}

// objects finds foreign objects on the conveyor belt, and returns each as a list of pixel indices. The argument `share`
// is an object's minimum area, as a fraction of the inspected part's area. The result may contain duplicates.
func (b *belt) objects(share float64) [][]int {
	objects, carrier := b.segment(share)
	if carrier != nil {
		objects = append(objects, b.objectsOn(carrier, share)...)
	}
	return append(objects, b.coloured...)
}

// objectsOn finds stray objects lying on the part's carrier, such as a tray. Against the belt, the carrier and its
// contents look like one object, so this search uses the carrier as the background.
//
// To avoid reporting the carrier's own pockets and walls, it accepts only objects that are about as bright as the part,
// and no longer.
func (b *belt) objectsOn(carrier []int, share float64) [][]int {
	off := b.explained.Only(carrier).Union(b.explained).Complement()
	on := *b
	on.tinted = false
	// Ignore everything outside the carrier. Ignore its outermost pixels too, because they are blended with the
	// conveyor belt.
	on.explained = off.Dilate(1).Union(b.explained)
	on.measureRim()
	on.measurePart(slices.Clone(b.part))
	// If most of the part looks like the carrier, then what we took for a carrier is really a piece of the part itself.
	if 2*len(on.part) <= len(b.part) {
		return nil
	}
	objects, _ := on.segment(share)
	return slices.DeleteFunc(objects, func(cells []int) bool {
		step := 0.0
		for _, i := range cells {
			step += (float64(on.Pix[i]) - on.grey) / on.contrast / float64(len(cells))
		}
		size := off.BoundsOf(cells).Size()
		return !isPartsStep(step) || float64(max(size.X, size.Y)) > b.length
	})
}

// isPartsStep reports whether an area stands out from the background about as much as the part does. step is the ratio
// of the two contrasts, so 1 is an exact match.
func isPartsStep(step float64) bool { return step > 0.65 && step < 1.5 }

// segment finds the objects that stand out from the background. If the part lies on a carrier, such as a tray, the
// carrier is returned separately. Several brightness thresholds are tried, because an object may be much paler than
// the part, or may lie in a shadow.
func (b *belt) segment(share float64) (objects [][]int, carrier []int) {
	var histogram [256]int
	low, high := int(b.grey)-int(b.noise), int(b.grey)+int(b.noise)
	for i, v := range b.Pix {
		if (int(v) < low || int(v) > high) && !b.explained.Set[i] {
			histogram[v]++
		}
	}
	var tried []float64 // Thresholds of one sign that select equally many pixels select the same pixels.
	for _, step := range [...]float64{0.4, -0.4, 0.75, -0.75, 0.12, -0.12} {
		sign := math.Copysign(1, step)
		var differs [256]bool
		count := 0
		for v, n := range &histogram {
			if sign*(float64(v)-b.grey) > max(math.Abs(step*b.contrast), b.noise) {
				differs[v] = true
				count += n
			}
		}
		if float64(count) < share*b.area || slices.Contains(tried, sign*float64(count)) {
			continue
		}
		tried = append(tried, sign*float64(count))
		set := vision.BitmapOf(b.W, b.H, func(i int) bool { return differs[b.Pix[i]] && !b.explained.Set[i] })
		for _, piece := range b.withoutRails(set, step < 0).Components() {
			size := set.BoundsOf(piece).Size()
			// To ignore long thin streaks, scale the minimum area with the piece's length. A piece twice as long as the
			// part needs twice the area.
			lengths := max(float64(max(size.X, size.Y))/b.length, 1)
			switch {
			case float64(len(piece)) < share*b.area*lengths:
			case b.carries(piece):
				if carrier == nil {
					carrier = piece
				}
			case b.isObject(piece, set):
				objects = append(objects, piece)
			}
		}
	}
	return objects, carrier
}

// withoutRails returns a copy of the bitmap without the rails, which are at least as long as a part. A line that
// crosses the located part is kept, because it may be a row of touching parts.
func (b *belt) withoutRails(set vision.Bitmap, dark bool) vision.Bitmap {
	part := b.explained.Only(b.part)
	out := set.Clone()
	for _, p := range vision.Rails(b.Bounds(), max(b.length, float64(min(b.W, b.H))), func(x, y int) bool {
		i := y*b.W + x
		// The fit may have taken the ends of a wide, dark rail for vignetting, so very dark pixels count as rail too.
		isBlack := dark && b.ground.Frame[b.level].Grey(i) < deepestShadow*b.grey
		return set.Set[i] || (b.explained.Set[i] || isBlack) && !part.Set[i]
	}) {
		out.Set[p.Y*b.W+p.X] = false
	}
	return out
}

// carries reports whether the pixels in `piece` surround more than two thirds of the part's rim. Such a piece is either
// a carrier, such as a tray, or belongs to the part although the template does not show it.
func (b *belt) carries(piece []int) bool {
	return 3*countFunc(b.rim, b.explained.Only(piece).HasIndex) > 2*len(b.rim)
}

// checkAlone returns an error if another object lies in the area where the part is expected. That object might be the
// part that triggered the camera, in which case the wrong part would be inspected.
func (l *Locator) checkAlone(b *belt) error {
	size := b.ground.Frame[0].Bounds().Max
	for _, cells := range b.objects(minObject) {
		inside := float64(countFunc(cells, func(i int) bool { return l.beyondWindow(b.centreOf(i), size) <= 0 }))
		// The stray object is an error if its centre, or a large piece of it, lies in the search window. The second
		// test is for touching objects, which merge into one shape whose centre may be outside the window.
		if at := b.centreOf(cells...); inside > 0 && l.beyondWindow(at, size) <= 0 || inside > b.area/2 {
			return fmt.Errorf("a further object at (%.0f, %.0f), of %.0f %% of the part's area, may be the announced "+
				"part: separate the parts; if neighbours are normal, leave them outside reference.window; "+
				"if it belongs to the machine, add it to reference.fixtures", at.X, at.Y, 100*float64(len(cells))/b.area)
		}
	}
	return nil
}

// objectCells returns a bitmap of all objects other than the part. The minimum size is halved, because an object just
// below minObject could exceed it under different lighting.
func (b *belt) objectCells() vision.Bitmap {
	return b.explained.Only(slices.Concat(b.objects(minObject / 2)...))
}
