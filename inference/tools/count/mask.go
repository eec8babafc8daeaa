package count

import (
	"image"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// moments returns the centroid of a set of pixels, and how closely the set resembles an ellipse. This ellipticity is
// the set's area divided by the area of the ellipse with the same second moments. It is 1 for an ellipse, 0.83 for a
// triangle, and less for the gap between three discs.
func moments(pixels vision.Region) (centre complex128, ellipticity float64) {
	n := pixels.Area()
	centre, xx, yy, xy := secondMoments(pixels)
	return centre, n * n / (4 * math.Pi * math.Sqrt(xx*yy-xy*xy))
}

// secondMoments returns the centroid of a set of pixels, and the sums of the products of their offsets from it.
func secondMoments(pixels vision.Region) (centre complex128, xx, yy, xy float64) {
	middle := func(r vision.Run) complex128 { return complex(float64(r.X1+r.X2-1)/2, float64(r.Y)) }
	for _, r := range pixels {
		centre += middle(r) * complex(float64(r.X2-r.X1), 0)
	}
	centre /= complex(pixels.Area(), 0)
	for _, r := range pixels { // A run is a rectangle of n x 1 px, with the variances n²/12 and 1/12.
		n := float64(r.X2 - r.X1)
		d := middle(r) - centre
		xx += n * (real(d)*real(d) + n*n/12)
		yy += n * (imag(d)*imag(d) + 1.0/12)
		xy += n * real(d) * imag(d)
	}
	return centre, xx, yy, xy
}

func squaredDistance(x, y int, to complex128) float64 {
	d := complex(float64(x), float64(y)) - to
	return real(d)*real(d) + imag(d)*imag(d)
}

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

// fillRoundHoles returns m with the elliptic holes that are smaller than an object filled.
func fillRoundHoles(m vision.Region, radius float64, size image.Point) vision.Region {
	objectArea := math.Pi * radius * radius
	isLarge := func(blob vision.Region) bool { return blob.Area() >= 2*objectArea }
	lone := vision.Union(slices.DeleteFunc(m.Components(), isLarge)...)
	whole := image.Rectangle{Max: size}
	background := m.Complement(whole)
	round := slices.DeleteFunc(background.Components(), func(hole vision.Region) bool {
		least := minEllipticity
		if lone.Has(hole[0].X1, hole[0].Y-1) && hole.Bounds().In(whole.Inset(1)) {
			least = minLoneEllipticity
		}
		_, ellipticity := moments(hole)
		return hole.Area() > objectArea || ellipticity < least
	})
	return background.Difference(vision.Union(round...)).Complement(whole)
}

// core is what is left of a round object after erosion.
type core struct {
	centre complex128
	pixels vision.Region
}

// seed returns the core's first pixel.
func (c core) seed() vision.Run {
	first := c.pixels[0]
	first.X2 = first.X1 + 1
	return first
}

func cores(m vision.Region, radius float64, size image.Point) (all []core) {
	for _, pixels := range m.Erode(coreRadius*radius, size).Components() {
		centre, _ := moments(pixels)
		all = append(all, core{centre, pixels})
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
		within := c.pixels.Has(part.seed().X1, part.seed().Y)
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
// that contain no round object.
//
// It first fills round holes and cracks, so that a highlight cannot break up an object. It then erodes the blobs until
// only a small core of each object remains. Finally, it assigns each pixel to the nearest core. Debris that touches an
// object therefore adds to the object's area.
func roundObjects(m vision.Region, radius float64, size image.Point) (objects, rest []vision.Region) {
	beforeClosing := cores(m, radius, size)
	m = fillRoundHoles(m, radius, size).Close(crackRadius*radius, size)
	var all []core
	var seeds vision.Region
	objectOf := map[vision.Run]int{}
	for _, closed := range cores(m, radius, size) {
		for _, c := range closed.split(beforeClosing, radius) {
			objectOf[c.seed()] = len(all)
			seeds = append(seeds, c.seed())
			all = append(all, c)
		}
	}
	seeds = vision.Union(seeds)
	objects = make([]vision.Region, len(all))
	var touching []vision.Region
	for _, blob := range m.Components() {
		switch own := blob.Intersection(seeds); len(own) {
		case 0:
			rest = append(rest, blob)
		case 1:
			objects[objectOf[own[0]]] = blob
		default:
			touching = append(touching, blob)
		}
	}
	divide(vision.Union(touching...), all, objects)
	return objects, rest
}

// divide shares out the pixels of m by region growing. It appends to objects[i] the pixels that are nearest to all[i].
func divide(m vision.Region, all []core, objects []vision.Region) {
	const outside, unowned, firstObject = 0, 1, 2
	box := m.Bounds().Inset(-1)
	w := box.Dx()
	origin := box.Min.Y*w + box.Min.X
	owner := make([]int32, w*box.Dy())
	vision.Paint(owner, w, relativeTo(box.Min, m), unowned)
	var front, next []image.Point
	for i, c := range all {
		if s := c.seed(); m.Has(s.X1, s.Y) {
			owner[s.Y*w+s.X1-origin] = int32(firstObject + i)
			front = append(front, image.Pt(s.X1, s.Y))
		}
	}
	for ; len(front) > 0; front, next = next, front[:0] {
		for _, p := range front {
			object := owner[p.Y*w+p.X-origin]
			for _, step := range &neighbours {
				q := p.Add(step)
				other := &owner[q.Y*w+q.X-origin]
				if *other == object || *other == outside {
					continue
				}
				if *other == unowned || squaredDistance(q.X, q.Y, all[object-firstObject].centre) <
					squaredDistance(q.X, q.Y, all[*other-firstObject].centre) {
					*other = object
					next = append(next, q)
				}
			}
		}
	}
	for _, r := range m {
		row := r.Y*w - origin
		for x := r.X1; x < r.X2; x++ {
			if object := owner[row+x]; object != owner[row+x+1] {
				objects[object-firstObject] = append(
					objects[object-firstObject],
					vision.Run{Y: r.Y, X1: r.X1, X2: x + 1},
				)
				r.X1 = x + 1
			}
		}
	}
}

var neighbours = [...]image.Point{{X: -1}, {X: 1}, {Y: -1}, {Y: 1}}

// relativeTo returns m in coordinates that start at origin.
func relativeTo(origin image.Point, m vision.Region) vision.Region {
	moved := make(vision.Region, len(m))
	for i, r := range m {
		moved[i] = vision.Run{Y: r.Y - origin.Y, X1: r.X1 - origin.X, X2: r.X2 - origin.X}
	}
	return moved
}
