package count

import (
	"image"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// blobs returns the pixels of each 4-connected area that is set.
func blobs(m vision.Bitmap) (all [][]int) {
	for pixels := range m.Blobs() {
		all = append(all, slices.Clone(pixels))
	}
	return all
}

// moments returns the centroid of a set of pixels, and how closely the set resembles an ellipse. This ellipticity is
// the set's area divided by the area of the ellipse with the same second moments. It is 1 for an ellipse, 0.83 for a
// triangle, and less for the gap between three discs.
func moments(m vision.Bitmap, pixels []int) (centre complex128, ellipticity float64) {
	n := float64(len(pixels))
	centre, xx, yy, xy := secondMoments(m, pixels)
	return centre, n * n / (4 * math.Pi * math.Sqrt(xx*yy-xy*xy))
}

// secondMoments returns the centroid of a set of pixels, and the sums of the products of their offsets from it.
func secondMoments(m vision.Bitmap, pixels []int) (centre complex128, xx, yy, xy float64) {
	n := float64(len(pixels))
	for _, at := range pixels {
		centre += position(m, at)
	}
	centre /= complex(n, 0)
	xx = n / 12 // each pixel is a unit square, with a variance of 1/12
	yy = xx
	for _, at := range pixels {
		d := position(m, at) - centre
		xx += real(d) * real(d)
		yy += imag(d) * imag(d)
		xy += real(d) * imag(d)
	}
	return centre, xx, yy, xy
}

func position(m vision.Bitmap, at int) complex128 { return complex(float64(at%m.W), float64(at/m.W)) }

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
func fillRoundHoles(m vision.Bitmap, radius float64) {
	objectArea := math.Pi * radius * radius
	lone := vision.NewBitmap(m.W, m.H)
	for blob := range m.Blobs() {
		if float64(len(blob)) < 2*objectArea {
			lone.Fill(blob)
		}
	}
	for hole := range m.Complement().Blobs() {
		if float64(len(hole)) > objectArea {
			continue
		}
		least := minEllipticity
		if above := hole[0] - m.W; above >= 0 && lone.HasIndex(above) && isEnclosed(m, hole) {
			least = minLoneEllipticity
		}
		if _, ellipticity := moments(m, hole); ellipticity >= least {
			m.Fill(hole)
		}
	}
}

// isEnclosed reports whether a connected area of background is a true hole, which does not touch the image's border.
func isEnclosed(m vision.Bitmap, hole []int) bool {
	return m.BoundsOf(hole).In(image.Rect(0, 0, m.W, m.H).Inset(1))
}

// core is what is left of a round object after erosion.
type core struct {
	centre complex128
	pixels []int
}

func cores(m vision.Bitmap, radius float64) (all []core) {
	for pixels := range m.Erode(coreRadius * radius).Blobs() {
		centre, _ := moments(m, pixels)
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
// that contain no round object. The function modifies m.
//
// It first fills round holes and cracks, so that a highlight cannot break up an object. It then erodes the blobs until
// only a small core of each object remains. Finally, it assigns each pixel to the nearest core. Debris that touches an
// object therefore adds to the object's area.
func roundObjects(m vision.Bitmap, radius float64) (objects, rest [][]int) {
	beforeClosing := cores(m, radius)
	fillRoundHoles(m, radius)
	m = m.Close(crackRadius * radius)
	var centres []complex128
	var queue []int
	owner := slices.Repeat([]int32{-1}, len(m.Set))
	for _, closed := range cores(m, radius) {
		for _, c := range closed.split(beforeClosing, radius) {
			owner[c.pixels[0]] = int32(len(centres))
			centres = append(centres, c.centre)
			queue = append(queue, c.pixels[0])
		}
	}
	distance := func(at int, object int32) float64 {
		d := position(m, at) - centres[object]
		return real(d)*real(d) + imag(d)*imag(d)
	}
	for ; len(queue) > 0; queue = queue[1:] {
		object := owner[queue[0]]
		for _, next := range m.Neighbours(queue[0]) {
			if !m.Set[next] || owner[next] == object {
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
			m.Set[at] = false
		}
	}
	return objects, blobs(m)
}
