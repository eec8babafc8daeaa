package count

import (
	"image"
	"iter"
	"math"
	"math/cmplx"
	"slices"
)

// mask is a row-major binary image. Pixels are identified by their index.
type mask struct {
	width int
	set   []bool
}

func (m mask) has(at int) bool { return m.set[at] }

func (m mask) clone() mask { return mask{width: m.width, set: slices.Clone(m.set)} }

func (m mask) fill(pixels []int) {
	for _, at := range pixels {
		m.set[at] = true
	}
}

// without returns the pixels of m that are not in other.
func (m mask) without(other mask) mask {
	rest := m.clone()
	for at, v := range other.set {
		rest.set[at] = rest.set[at] && !v
	}
	return rest
}

// bounds returns the smallest rectangle around pixels.
func (m mask) bounds(pixels []int) (r image.Rectangle) {
	for _, at := range pixels {
		r = r.Union(image.Rect(0, 0, 1, 1).Add(image.Pt(at%m.width, at/m.width)))
	}
	return r
}

// neighbours returns a pixel's four neighbours. A neighbour outside the image is replaced by the pixel itself.
func (m mask) neighbours(at int) [4]int {
	x := at % m.width
	lastRow := len(m.set) - m.width
	return [4]int{at - min(x, 1), at + min(m.width-1-x, 1), max(at-m.width, x), min(at+m.width, lastRow+x)}
}

// components yields each 4-connected component of the pixels that equal value. The yielded slice is reused.
func (m mask) components(value bool) iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		seen := make([]bool, len(m.set))
		var pixels []int
		for first := range m.set {
			if seen[first] || m.set[first] != value {
				continue
			}
			seen[first] = true
			pixels = append(pixels[:0], first)
			for i := 0; i < len(pixels); i++ {
				for _, next := range m.neighbours(pixels[i]) {
					if !seen[next] && m.set[next] == value {
						seen[next] = true
						pixels = append(pixels, next)
					}
				}
			}
			if !yield(pixels) {
				return
			}
		}
	}
}

// blobs returns the pixels of each 4-connected area that is set.
func (m mask) blobs() (all [][]int) {
	for pixels := range m.components(true) {
		all = append(all, slices.Clone(pixels))
	}
	return all
}

// fartherThan returns a mask of the pixels that are more than radius away from every pixel equal to `value`. For
// example, passing false erodes m. The area outside the image is ignored.
func (m mask) fartherThan(radius float64, value bool) mask {
	reach := int(radius)
	// For each pixel, find the distance to the nearest pixel in the same column that equals `value`. Distances are
	// capped at reach + 1.
	vertical := make([]int16, len(m.set))
	for at, v := range m.set {
		if v != value {
			vertical[at] = int16(reach + 1)
		}
		if at >= m.width {
			vertical[at] = min(vertical[at], vertical[at-m.width]+1)
		}
	}
	for at := len(m.set) - m.width - 1; at >= 0; at-- {
		vertical[at] = min(vertical[at], vertical[at+m.width]+1)
	}
	// covers is a lookup table for a disc of the given radius. covers[dy] is the disc's half-width, including the
	// middle pixel, dy rows from its centre.
	covers := make([]int, reach+2)
	for dy := range reach + 1 {
		covers[dy] = 1 + int(math.Sqrt(radius*radius-float64(dy*dy)))
	}
	far := mask{width: m.width, set: make([]bool, len(m.set))}
	for row := 0; row < len(m.set); row += m.width {
		covered := 0
		for at := row; at < row+m.width; at++ {
			covered = max(covered-1, covers[vertical[at]])
			far.set[at] = covered == 0
		}
		covered = 0
		for at := row + m.width - 1; at >= row; at-- {
			covered = max(covered-1, covers[vertical[at]])
			far.set[at] = far.set[at] && covered == 0
		}
	}
	return far
}

// moments returns the centroid of a set of pixels, and how closely the set resembles an ellipse. This ellipticity is
// the set's area divided by the area of the ellipse with the same second moments. It is 1 for an ellipse, 0.83 for a
// triangle, and less for the gap between three discs.
func (m mask) moments(pixels []int) (centre complex128, ellipticity float64) {
	n := float64(len(pixels))
	centre, xx, yy, xy := m.secondMoments(pixels)
	return centre, n * n / (4 * math.Pi * math.Sqrt(xx*yy-xy*xy))
}

// secondMoments returns the centroid of a set of pixels, and the sums of the products of their offsets from it.
func (m mask) secondMoments(pixels []int) (centre complex128, xx, yy, xy float64) {
	n := float64(len(pixels))
	for _, at := range pixels {
		centre += m.position(at)
	}
	centre /= complex(n, 0)
	xx = n / 12 // each pixel is a unit square, with a variance of 1/12
	yy = xx
	for _, at := range pixels {
		d := m.position(at) - centre
		xx += real(d) * real(d)
		yy += imag(d) * imag(d)
		xy += real(d) * imag(d)
	}
	return centre, xx, yy, xy
}

func (m mask) position(at int) complex128 { return complex(float64(at%m.width), float64(at/m.width)) }

const (
	// coreRadius is how far blobs are eroded to separate touching objects, as a fraction of the object radius. This is
	// enough to remove the neck where two objects touch.
	coreRadius = 0.7
	// crackRadius is half the width of the widest crack that is filled, as a fraction of the object radius. It must
	// stay well below 0.155, or the gap between three touching discs would be filled too.
	crackRadius = 0.07
	// minPitch is the minimum distance between two objects' centres, in object radii.
	minPitch = 1.7
	// minEllipticity is how round a hole must be to count as part of an object. Highlights and bores are round, whereas
	// the gaps between objects are not.
	minEllipticity = 0.9
	// minLoneEllipticity replaces minEllipticity for holes in a blob smaller than two objects. Such a hole cannot be a
	// gap between objects, so it need not match an ellipse as closely. The value accepts a ragged highlight, but not a
	// crack.
	minLoneEllipticity = 0.7
)

// fillRoundHoles fills the elliptic holes that are smaller than an object.
func (m mask) fillRoundHoles(radius float64) {
	objectArea := math.Pi * radius * radius
	lone := mask{width: m.width, set: make([]bool, len(m.set))}
	for blob := range m.components(true) {
		if float64(len(blob)) < 2*objectArea {
			lone.fill(blob)
		}
	}
	for hole := range m.components(false) {
		if float64(len(hole)) > objectArea {
			continue
		}
		least := minEllipticity
		if above := hole[0] - m.width; above >= 0 && lone.has(above) && m.isEnclosed(hole) {
			least = minLoneEllipticity
		}
		if _, ellipticity := m.moments(hole); ellipticity >= least {
			m.fill(hole)
		}
	}
}

// isEnclosed reports whether a connected area of background is a true hole, which does not touch the image's border.
func (m mask) isEnclosed(hole []int) bool {
	return m.bounds(hole).In(image.Rect(0, 0, m.width, len(m.set)/m.width).Inset(1))
}

func (m mask) fillEnclosedHoles() {
	for hole := range m.components(false) {
		if m.isEnclosed(hole) {
			m.fill(hole)
		}
	}
}

// core is what is left of a round object after erosion.
type core struct {
	centre complex128
	pixels []int
}

func (m mask) cores(radius float64) (all []core) {
	for pixels := range m.fartherThan(coreRadius*radius, false).components(true) {
		centre, _ := m.moments(pixels)
		all = append(all, core{centre, slices.Sorted(slices.Values(pixels))})
	}
	return all
}

// split undoes an accidental merge of objects. Filling cracks can also fill the gap between three objects, which joins
// their cores (eroded shapes) into the single core c.
//
// Given the cores from before the filling, split returns those that lie within c and are about a diameter apart. If
// there are fewer than two, it returns just c.
func (c core) split(parts []core, radius float64) (apart []core) {
	for _, part := range parts {
		_, within := slices.BinarySearch(c.pixels, part.pixels[0])
		overlaps := func(other core) bool { return cmplx.Abs(other.centre-part.centre) < minPitch*radius }
		if within && !slices.ContainsFunc(apart, overlaps) {
			apart = append(apart, part)
		}
	}
	if len(apart) < 2 {
		return []core{c}
	}
	return apart
}

// roundObjects separates round objects that touch, and returns the pixels of each. The result `rest` lists the blobs
// that contain no round object. The method modifies m.
//
// It first fills round holes and cracks, so that a highlight cannot break up an object. It then erodes the blobs until
// only a small core of each object remains. Finally, it assigns each pixel to the nearest core. Debris that touches an
// object therefore adds to the object's area.
func (m mask) roundObjects(radius float64) (objects, rest [][]int) {
	beforeClosing := m.cores(radius)
	m.fillRoundHoles(radius)
	crack := crackRadius * radius
	m = m.fartherThan(crack, true).fartherThan(crack, true) // Fill cracks with a morphological closing.
	var centres []complex128
	var queue []int
	owner := slices.Repeat([]int32{-1}, len(m.set))
	for _, closed := range m.cores(radius) {
		for _, c := range closed.split(beforeClosing, radius) {
			owner[c.pixels[0]] = int32(len(centres))
			centres = append(centres, c.centre)
			queue = append(queue, c.pixels[0])
		}
	}
	distance := func(at int, object int32) float64 {
		d := m.position(at) - centres[object]
		return real(d)*real(d) + imag(d)*imag(d)
	}
	for ; len(queue) > 0; queue = queue[1:] {
		object := owner[queue[0]]
		for _, next := range m.neighbours(queue[0]) {
			if !m.set[next] || owner[next] == object {
				continue
			}
			if owner[next] < 0 || distance(next, object) < distance(next, owner[next]) {
				owner[next] = object
				queue = append(queue, next)
			}
		}
	}
	objects = make([][]int, len(centres))
	for at, object := range owner {
		if object >= 0 {
			objects[object] = append(objects[object], at)
			m.set[at] = false
		}
	}
	return objects, m.blobs()
}
