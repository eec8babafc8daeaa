package autolimit

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// sameEdgePx is how far another filter or threshold may shift an edge that is still the same edge.
const sameEdgePx = 3

// Move shows that other settings measure another edge. Only a person knows which edge the check is meant to measure,
// because the labels do not say which check should stop a bad image.
type Move struct {
	Image int // Image is the index of a good image that shows both edges.
	// Before and After are the check's edges in that image. Before is empty if the present settings find no edge in any
	// good image.
	Before, After []inspection.Edge
}

// moveBetween returns the Move from one trial to another, or nil if both find the same edges in most of the good images
// in which both find any. It is also nil for a tool without edges.
func (f *fitting) moveBetween(from, to *trial) *Move {
	var moved, onlyAfter []Move
	compared := 0
	for _, i := range f.good {
		m := Move{Image: i, Before: from.seen[i].edges, After: to.seen[i].edges}
		switch {
		case len(m.After) == 0:
		case len(m.Before) != len(m.After):
			onlyAfter = append(onlyAfter, m)
		default:
			if compared++; !slices.EqualFunc(m.Before, m.After, isSameEdge) {
				moved = append(moved, m)
			}
		}
	}
	if compared == 0 {
		moved = onlyAfter
	}
	if 2*len(moved) <= compared {
		return nil
	}
	return &moved[0]
}

// isSameEdge compares the centres and radii of two circles, or the middle of one straight edge with the other edge.
func isSameEdge(a, b inspection.Edge) bool {
	if a.Radius > 0 || b.Radius > 0 {
		return math.Hypot(a.From.X-b.From.X, a.From.Y-b.From.Y)+math.Abs(a.Radius-b.Radius) <= sameEdgePx
	}
	dx, dy := a.To.X-a.From.X, a.To.Y-a.From.Y
	x, y := (b.From.X+b.To.X)/2-a.From.X, (b.From.Y+b.To.Y)/2-a.From.Y
	return math.Abs(dx*y-dy*x) <= sameEdgePx*math.Hypot(dx, dy)
}
