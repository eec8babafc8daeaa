package locate

import (
	"cmp"
	"fmt"
	"image"
	"iter"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

const (
	// minObject is the share of the part's area from which a further object refuses a frame: a quarter, less the error
	// of measuring it in cells.
	minObject = 0.22
	// bodyCells and bodyWidthCells choose the level of a belt: the root of the part's area, and its mean width, are at
	// least so many cells.
	bodyCells, bodyWidthCells = 16, 4
	// deepestShadow is the share of the light that is left in a shadow, at least.
	deepestShadow = 0.4
	// minTint is the change of colour, in grey values, that no shadow causes.
	minTint = 30
)

// body is what a template shows of its part. It can be more than the mask, which says only what is inspected.
type body struct {
	distances
	cell   float64 // px of the template for each px of distances
	box    inspection.Box
	fills  bool    // the template shows no background
	level  int     // of a frame's pyramid, at which objects are looked for
	length float64 // px
	width  float64 // px, on average
}

// newBody returns the mask, or else the hull of the patterns' edges, with all foreground that is connected to it.
func newBody(template raster, mask []inspection.Area, s *shape) body {
	factor := (max(template.w, template.h) + thumbnailSide - 1) / thumbnailSide
	foreground := newThumbnail(template, factor).foreground
	b := body{cell: float64(factor)}
	core := newBitmap(foreground.w, foreground.h)
	core.fillAreas(mask, b.cell)
	if len(mask) == 0 {
		core.fillAreas([]inspection.Area{s.hull}, b.cell)
	}
	all := newBitmap(core.w, core.h)
	for i, in := range core.set {
		if in {
			foreground.flood(i, all.set)
			all.set[i] = true
		}
	}
	b.fills = len(mask) == 0 && slices.ContainsFunc(borderOf(all.w, all.h), func(i int) bool { return all.set[i] })
	var cells []int
	for i, in := range all.set {
		if in {
			cells = append(cells, i)
		}
	}
	b.distances = all.distances()
	b.box = inspection.BoxOf(scaled(all.boundsOf(cells), factor))
	b.length = max(math.Hypot(b.box.W(), b.box.H()), 1)
	area := float64(len(cells)) * b.cell * b.cell
	b.width = area / b.length
	b.level = min(levelFor(math.Sqrt(area), bodyCells), levelFor(b.width, bodyWidthCells))
	return b
}

// near reports whether a point of the template is at most limit px from the body.
func (b *body) near(p inspection.Point, limit float64) bool {
	limit -= max(beyond(b.box, p), 0)
	p.X = min(max(p.X, b.box.X1), b.box.X2-1) / b.cell
	p.Y = min(max(p.Y, b.box.Y1), b.box.Y2-1) / b.cell
	return b.within(p, limit/b.cell)
}

// belt is a small copy of a frame, in which objects beside the located part are looked for. Its pixels are called cells.
// Contrasts are compared with that of the part in the same frame, so exposure does not matter.
type belt struct {
	raster
	frame     pyramid
	level     int
	explained bitmap   // by the part or a fixture
	rim       []int    // the cells around the part
	histogram [256]int // of the cells that are not explained
	grey      float64  // of the belt
	noise     float64  // the difference from grey that the belt's texture stays below

	part     []int   // the cells in which it differs from the belt
	area     float64 // of the part, in cells
	length   float64 // of the part, in cells
	contrast float64 // of the part, in grey values; negative if it is darker than the belt
	tinted   bool    // the part's colour is not the belt's
}

// beltAround measures the belt and the part of a match. The result borrows the pyramid.
func (l *Locator) beltAround(frame pyramid, m match) *belt {
	cell := scaleOf(l.body.level)
	b := &belt{raster: frame[l.body.level], frame: frame, level: l.body.level, length: l.body.length / cell}
	if b.c != 1 {
		b.raster = b.paddedGrey(1)
	}
	b.explained = newBitmap(b.w, b.h)
	if image.Pt(frame[0].w, frame[0].h) == l.bounds.Size() {
		copy(b.explained.set, l.scenery.set)
	}
	b.explained.fillAreas(l.fixtures, cell)
	around := mapped(inspection.BoxArea(grown(l.body.box, 2*cell)), l.pose(m).ToFrame).Bounds()
	back := placement{from: m.at, to: l.pivot, flip: 1}
	back.sin, back.cos = math.Sincos(-m.angle)
	var covered []int
	for y := max(int(around.Y1/cell), 0); y < min(int(around.Y2/cell)+1, b.h); y++ {
		for x := max(int(around.X1/cell), 0); x < min(int(around.X2/cell)+1, b.w); x++ {
			i := y*b.w + x
			e := back.apply(edge{x: (float64(x) + 0.5) * cell, y: (float64(y) + 0.5) * cell})
			switch p := (inspection.Point{X: e.x, Y: e.y}); {
			case l.body.near(p, 0):
				covered = append(covered, i)
				b.explained.set[i] = true
			case !l.body.near(p, 2*cell):
			case l.body.near(p, cell):
				b.explained.set[i] = true
			default:
				b.rim = append(b.rim, i)
			}
		}
	}
	b.measureBelt()
	b.measurePart(covered)
	if l.body.fills {
		b.area = float64(len(covered))
	}
	return b
}

// measureBelt takes for the belt what lies around the part, since the machine may fill most of the frame. If that does
// not reach the border, it is a carrier or a shadow, and the belt is what the frame mostly shows.
func (b *belt) measureBelt() {
	b.measureRim()
	border := slices.DeleteFunc(borderOf(b.w, b.h), func(i int) bool { return b.difference(i) > b.noise })
	if float64(len(border)) < b.length/2 {
		b.grey, b.noise = b.medianAndNoise(b.histogram[:])
	}
}

// measureRim fills the histogram, and takes the cells around the part for the background.
func (b *belt) measureRim() {
	for i, v := range b.pix {
		if !b.explained.set[i] {
			b.histogram[v]++
		}
	}
	var around [256]int
	for _, i := range b.rim {
		around[b.pix[i]]++
	}
	b.grey, b.noise = b.medianAndNoise(around[:])
}

// medianAndNoise takes the noise from the nearer quartile, since objects may fill the other.
func (b *belt) medianAndNoise(histogram []int) (median, noise float64) {
	sums := slices.Clone(histogram)
	for v := 1; v < len(sums); v++ {
		sums[v] += sums[v-1]
	}
	quartile := func(k int) float64 {
		return float64(slices.IndexFunc(sums, func(sum int) bool { return 4*sum >= k*sums[len(sums)-1] }))
	}
	median = quartile(2)
	return median, max(b.lowered(minStrength), 2*min(median-quartile(1), quartile(3)-median))
}

func (b *belt) difference(cell int) float64 { return math.Abs(float64(b.pix[cell]) - b.grey) }

// measurePart leaves out the holes of a part, and the belt within a loose mask.
func (b *belt) measurePart(covered []int) {
	b.area = float64(len(covered)) / 4 // at least: a part may have the belt's grey
	b.contrast = b.noise
	b.part = slices.DeleteFunc(covered, func(i int) bool { return b.difference(i) <= b.noise })
	if len(b.part) == 0 {
		return
	}
	slices.SortFunc(b.part, func(i, j int) int { return cmp.Compare(b.difference(i), b.difference(j)) })
	typical := b.part[len(b.part)/2]
	b.contrast = float64(b.pix[typical]) - b.grey
	b.part = slices.DeleteFunc(b.part, func(i int) bool { return b.difference(i) < b.difference(typical)/3 })
	b.area = max(b.area, float64(len(b.part)))
	plain := b.centreOf(max(slices.Index(b.pix, uint8(b.grey)), 0))
	tint := 0.0
	for _, i := range b.part {
		tint += b.frame[0].tint(b.centreOf(i), plain) / float64(len(b.part))
	}
	b.tinted = tint > b.lowered(2*minTint)
}

// centreOf returns the centroid of cells, in px of the frame.
func (b *belt) centreOf(cells ...int) (p inspection.Point) {
	weight := scaleOf(b.level) / float64(len(cells))
	for _, i := range cells {
		p.X += (float64(i%b.w) + 0.5) * weight
		p.Y += (float64(i/b.w) + 0.5) * weight
	}
	return p
}

// objects returns the cells of each object that has at least a share of the part's area. One may be listed repeatedly.
func (b *belt) objects(share float64) [][]int {
	objects, carrier := b.segment(share)
	if carrier != nil {
		objects = append(objects, b.objectsOn(carrier, share)...)
	}
	return objects
}

// objectsOn searches a carrier with its own grey as the background, since against the belt it merges with its load.
// A carrier has pockets and walls, so only what has the part's brightness, and at most its length, counts.
func (b *belt) objectsOn(carrier []int, share float64) [][]int {
	off := b.bitmapOf(carrier)
	for i, in := range off.set {
		off.set[i] = !in && !b.explained.set[i]
	}
	on := belt{raster: b.raster, frame: b.frame, level: b.level, rim: b.rim, length: b.length}
	on.explained = off.dilated(1) // the cells of the outline show some of the belt
	for i, known := range b.explained.set {
		on.explained.set[i] = on.explained.set[i] || known
	}
	on.measureRim()
	on.measurePart(slices.Clone(b.part))
	if 2*len(on.part) <= len(b.part) { // it is no carrier, but more of the part
		return nil
	}
	objects, _ := on.segment(share)
	return slices.DeleteFunc(objects, func(cells []int) bool {
		step := 0.0
		for _, i := range cells {
			step += (float64(on.pix[i]) - on.grey) / on.contrast / float64(len(cells))
		}
		size := off.boundsOf(cells).Size()
		return !isPartsStep(step) || float64(max(size.X, size.Y)) > b.length
	})
}

// isPartsStep reports whether a step, in units of the part's contrast, could be that of another part.
func isPartsStep(step float64) bool { return step > 0.65 && step < 1.5 }

// segment returns the objects on the background, and the piece that carries the part, if any. They are connected
// components at several thresholds, so that uneven light hides none.
func (b *belt) segment(share float64) (objects [][]int, carrier []int) {
	for _, step := range [...]float64{0.4, -0.4, 0.75, -0.75, 0.12, -0.12} {
		sign := math.Copysign(1, step)
		var differs [256]bool
		count := 0
		for v, n := range b.histogram {
			if sign*(float64(v)-b.grey) > max(math.Abs(step*b.contrast), b.noise) {
				differs[v] = true
				count += n
			}
		}
		if float64(count) < share*b.area {
			continue
		}
		set := newBitmap(b.w, b.h)
		for i, v := range b.pix {
			set.set[i] = differs[v] && !b.explained.set[i]
		}
		for _, piece := range b.withoutRails(set).pieces() {
			size := set.boundsOf(piece).Size()
			lengths := max(float64(max(size.X, size.Y))/b.length, 1) // a long streak is no object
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

// withoutRails removes the rows and columns that are set from border to border, and are longer than a part: guides,
// cleats and the belt's sides. An object that touches one remains.
func (b *belt) withoutRails(set bitmap) bitmap {
	out := bitmap{w: b.w, h: b.h, set: slices.Clone(set.set)}
	remove := func(first, stride, n int) {
		end := first + n*stride
		for i := first; i < end; i += stride {
			if !set.set[i] && !b.explained.set[i] {
				return
			}
		}
		// Parts that touch each other reach from border to border too, through the located one.
		crosses := func(i int) bool { return i >= first && i < end && (i-first)%stride == 0 }
		if float64(n) > b.length && !slices.ContainsFunc(b.part, crosses) {
			for i := first; i < end; i += stride {
				out.set[i] = false
			}
		}
	}
	for y := range b.h {
		remove(y*b.w, 1, b.w)
	}
	for x := range b.w {
		remove(x, b.w, b.h)
	}
	return out
}

// carries reports whether a piece surrounds the part. Then it is a carrier, or more of the part than the template shows.
func (b *belt) carries(piece []int) bool {
	cells := b.bitmapOf(piece)
	around := 0
	for _, i := range b.rim {
		if cells.set[i] {
			around++
		}
	}
	return 3*around > 2*len(b.rim)
}

// isObject tells an object from a shadow or a stain by its outline. Half of that must be about as sharp as the part's,
// and have a step that light does not explain. Any sharp step will do if the piece has the part's shape: its back may
// have any colour.
func (b *belt) isObject(piece []int, set bitmap) bool {
	const softest = 0.6 // of the part's sharpness
	own := []float64{0}
	for inner, outer := range b.crossings(b.part, b.bitmapOf(b.part)) {
		own = append(own, b.sharpness(inner, outer))
	}
	sharp := softest * quantile(own, 0.5)
	alike := b.hasPartsShape(piece)
	var outline, solid int
	for inner, outer := range b.crossings(piece, set) {
		if b.explained.set[outer] {
			continue
		}
		outline++
		if b.sharpness(inner, outer) > sharp && (alike || b.isSolid(inner, outer, float64(len(piece))/b.area)) {
			solid++
		}
	}
	return solid > 0 && 2*solid >= outline
}

func (b *belt) bitmapOf(cells []int) bitmap {
	out := newBitmap(b.w, b.h)
	for _, i := range cells {
		out.set[i] = true
	}
	return out
}

// crossings yields pairs of cells inside and outside the outline of a piece of set. It skips the cells next to the
// outline, which show some of both.
func (b *belt) crossings(piece []int, set bitmap) iter.Seq2[int, int] {
	return func(yield func(inner, outer int) bool) {
		for _, i := range piece {
			at := image.Pt(i%b.w, i/b.w)
			for _, way := range headings {
				out := at.Add(way.Mul(2))
				if set.has(at.X+way.X, at.Y+way.Y) || set.has(out.X, out.Y) || !out.In(image.Rect(0, 0, b.w, b.h)) {
					continue
				}
				in := at.Sub(way)
				if !set.has(in.X, in.Y) {
					in = at
				}
				if !yield(in.Y*b.w+in.X, out.Y*b.w+out.X) {
					return
				}
			}
		}
	}
}

// hasPartsShape reports whether the part, turned and perhaps flipped, coincides with a piece.
func (b *belt) hasPartsShape(piece []int) bool {
	const angles, minIoU = 72, 0.75
	set := b.bitmapOf(piece)
	cell := scaleOf(b.level)
	place := placement{from: b.centreOf(b.part...), to: b.centreOf(piece...)}
	for k := range 2 * angles {
		place.flip = float64(1 - k/angles*2)
		place.sin, place.cos = math.Sincos(2 * math.Pi * float64(k) / angles)
		common := 0
		for _, i := range b.part {
			p := b.centreOf(i)
			if e := place.apply(edge{x: p.X, y: p.Y}); set.has(int(e.x/cell), int(e.y/cell)) {
				common++
			}
		}
		if float64(common) >= minIoU*float64(len(piece)+len(b.part)-common) {
			return true
		}
	}
	return false
}

// sharpness returns the share, 0..1, of the step between two cells that is made within a sixth of the way. It is 0
// without a step.
func (b *belt) sharpness(inner, outer int) (share float64) {
	const samples, sixth = 12, 2
	step := float64(b.pix[inner]) - float64(b.pix[outer])
	if math.Abs(step) < b.lowered(minStrength) {
		return 0
	}
	level := max(b.level-2, 0)
	from := b.centreOf(outer)
	to := b.centreOf(inner)
	var profile [samples + 1]float64
	for k := range profile {
		x := from.X + (to.X-from.X)*float64(k)/samples
		y := from.Y + (to.Y-from.Y)*float64(k)/samples
		profile[k] = b.frame[level].at(x/scaleOf(level), y/scaleOf(level))
		share = max(share, (profile[k]-profile[max(k-sixth, 0)])/step)
	}
	return min(share, 1)
}

// isSolid reports whether the step between two cells is not that of a shadow. size is that of the piece, in parts.
func (b *belt) isSolid(inner, outer int, size float64) bool {
	in := float64(b.pix[inner])
	out := float64(b.pix[outer])
	step := (in - out) / b.contrast
	switch {
	case b.frame[0].tint(b.centreOf(inner), b.centreOf(outer)) > b.lowered(minTint):
		return true
	case math.Abs(step) < 0.3:
		return false
	case in > out && size < 2: // a larger piece may be the belt beside a shadow
		return true
	}
	likeThePart := !b.tinted && isPartsStep(step)
	return likeThePart || min(in, out) < deepestShadow*max(in, out)
}

// checkAlone returns an error if a further object lies where the announced part may lie. The located part could then be
// its neighbour.
func (l *Locator) checkAlone(frame pyramid, m match) error {
	b := l.beltAround(frame, m)
	size := image.Pt(frame[0].w, frame[0].h)
	for _, cells := range b.objects(minObject) {
		inside := 0.0
		for _, i := range cells {
			if l.beyondWindow(b.centreOf(i), size) <= 0 {
				inside++
			}
		}
		// Objects that touch each other have one centre, which may be anywhere.
		if at := b.centreOf(cells...); inside > 0 && l.beyondWindow(at, size) <= 0 || inside > b.area/2 {
			return fmt.Errorf("a further object at (%.0f, %.0f), of %.0f %% of the part's area, may be the announced "+
				"part: separate the parts; if neighbours are normal, leave them outside reference.window; "+
				"if it belongs to the machine, add it to reference.fixtures", at.X, at.Y, 100*float64(len(cells))/b.area)
		}
	}
	return nil
}

// objectCells returns the cells of all objects, also of those that would refuse a frame only in another light.
func (b *belt) objectCells() bitmap {
	return b.bitmapOf(slices.Concat(b.objects(minObject / 2)...))
}
