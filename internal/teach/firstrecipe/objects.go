package firstrecipe

import (
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// ObjectMargin returns the margin in px with which objects are cut out, given the length of the longest object. If a
// finder's boxes all have one size, a box says nothing about where its object ends. The margin is then wider, because a
// larger object would be cut off.
func ObjectMargin(longest float64, haveOneSize bool) float64 {
	const share, shareForOneSize, least = 0.05, 0.25, 2
	if haveOneSize {
		return max(math.Round(shareForOneSize*longest), least)
	}
	return max(math.Round(share*longest), least)
}

// eachRule returns the value of the key `each` for the check of the objects that the named region finds.
func (req Request) eachRule(finder string) string {
	const leastMax = 10
	most, longest, anyIsLong := 0, 0.0, false
	for _, objects := range req.Objects {
		most = max(most, len(objects))
		anyIsLong = anyIsLong || slices.ContainsFunc(objects, isLong)
		for _, o := range objects {
			longest = max(longest, o.Extent())
		}
	}
	rule := fmt.Sprintf("of: %s, max: %d, margin_px: %g",
		finder, min(max(2*most, leastMax), inspection.MaxObjects), ObjectMargin(longest, req.HaveOneSize))
	if anyIsLong && req.Each != Model { // Nobody knows on which crops an imported model has been trained.
		rule += ", upright: true"
	}
	return "{" + rule + "}"
}

// isLong reports whether an object is so long that a model should see it upright. Its width is measured across the line
// between the two most distant points of its outline. That gives a ratio of 1 for a square, and half the ratio of its
// sides for a long rectangle.
func isLong(o inspection.Object) bool {
	const leastRatio = 1.3
	if len(o.Outline) == 0 {
		return false
	}
	hull := inspection.ConvexHull(o.Outline)
	var from, to inspection.Point
	length := 0.0
	for i, p := range hull {
		for _, q := range hull[:i] {
			if distance := math.Hypot(p.X-q.X, p.Y-q.Y); distance > length {
				from, to, length = p, q, distance
			}
		}
	}
	if length == 0 {
		return false
	}
	left, right := 0.0, 0.0
	for _, p := range hull {
		across := ((to.X-from.X)*(p.Y-from.Y) - (to.Y-from.Y)*(p.X-from.X)) / length
		left = min(left, across)
		right = max(right, across)
	}
	return length >= leastRatio*(right-left)
}
