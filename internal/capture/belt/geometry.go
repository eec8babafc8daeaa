package belt

import (
	"github.com/assay-vision/assay/inspection"
)

const (
	// sureScore is the score from which a box starts a track. A box with a lower score can only continue one.
	sureScore = 0.5
	// borderReach is how near to the border a box must end to count as cut, in px of the small frame.
	borderReach = 1.0
)

// ToFrame converts a box from px of the small frame to px of the camera's frame.
func ToFrame(b *inspection.Belt, small inspection.Box) inspection.Box {
	scaleX := float64(b.Box.Dx()) / float64(b.SmallSize.Width)
	scaleY := float64(b.Box.Dy()) / float64(b.SmallSize.Height)
	return inspection.Box{
		X1: float64(b.Box.Min.X) + small.X1*scaleX,
		Y1: float64(b.Box.Min.Y) + small.Y1*scaleY,
		X2: float64(b.Box.Min.X) + small.X2*scaleX,
		Y2: float64(b.Box.Min.Y) + small.Y2*scaleY,
	}
}

// extent is a box in the belt's coordinates, in which the parts move towards higher values of `back` and `front`. The
// unit is one px of the camera's frame.
type extent struct{ back, front, left, right float64 }

func (e extent) centre() float64 { return (e.back + e.front) / 2 }
func (e extent) lane() float64   { return (e.left + e.right) / 2 }
func (e extent) length() float64 { return e.front - e.back }
func (e extent) width() float64  { return e.right - e.left }
func (e extent) area() float64   { return e.length() * e.width() }

func (e extent) moved(along, across float64) extent {
	return extent{e.back + along, e.front + along, e.left + across, e.right + across}
}

func (e extent) sharedArea(o extent) float64 {
	along := min(e.front, o.front) - max(e.back, o.back)
	across := min(e.right, o.right) - max(e.left, o.left)
	return max(along, 0) * max(across, 0)
}

// sighting is one box of the detector.
type sighting struct {
	extent
	isSure bool
	// These say which borders cut the box. A cut edge stays at the border, so it says nothing about the part's motion.
	cutBack, cutFront, cutSide bool
}

func (s sighting) isCut() bool { return s.cutBack || s.cutFront || s.cutSide }

// geometry is a belt in its own coordinates.
type geometry struct {
	belt       *inspection.Belt
	view       extent // view is the belt's box.
	line       float64
	partLength float64
}

func newGeometry(b *inspection.Belt) geometry {
	g := geometry{belt: b}
	g.view = g.extentOf(inspection.Box{
		X1: float64(b.Box.Min.X),
		Y1: float64(b.Box.Min.Y),
		X2: float64(b.Box.Max.X),
		Y2: float64(b.Box.Max.Y),
	})
	g.line = g.extentOf(inspection.Box{X1: b.Line, Y1: b.Line, X2: b.Line, Y2: b.Line}).back
	g.partLength = g.extentOf(inspection.Box{X2: float64(b.PartSize.Width), Y2: float64(b.PartSize.Height)}).length()
	return g
}

func (g geometry) runsToOrigin() bool {
	return g.belt.Direction == inspection.BeltLeft || g.belt.Direction == inspection.BeltUp
}

func (g geometry) extentOf(b inspection.Box) extent {
	e := extent{b.X1, b.X2, b.Y1, b.Y2}
	if g.belt.Direction.IsVertical() {
		e = extent{b.Y1, b.Y2, b.X1, b.X2}
	}
	if g.runsToOrigin() {
		e.back, e.front = -e.front, -e.back
	}
	return e
}

// boxOf is the inverse of extentOf.
func (g geometry) boxOf(e extent) inspection.Box {
	if g.runsToOrigin() {
		e.back, e.front = -e.front, -e.back
	}
	if g.belt.Direction.IsVertical() {
		return inspection.Box{X1: e.left, Y1: e.back, X2: e.right, Y2: e.front}
	}
	return inspection.Box{X1: e.back, Y1: e.left, X2: e.front, Y2: e.right}
}

// sightingsOf converts a detector's boxes. It leaves out the empty ones.
func (g geometry) sightingsOf(found []inspection.Candidate) (all []sighting) {
	inner := g.extentOf(ToFrame(g.belt, inspection.Box{
		X1: borderReach,
		Y1: borderReach,
		X2: float64(g.belt.SmallSize.Width) - borderReach,
		Y2: float64(g.belt.SmallSize.Height) - borderReach,
	}))
	for _, c := range found {
		if e := g.extentOf(ToFrame(g.belt, c.Box)); e.length() > 0 && e.width() > 0 {
			all = append(all, sighting{
				extent:   e,
				isSure:   c.Score >= sureScore,
				cutBack:  e.back <= inner.back,
				cutFront: e.front >= inner.front,
				cutSide:  e.left <= inner.left || e.right >= inner.right,
			})
		}
	}
	return all
}

// shows reports whether a part at e would lie wholly inside the view.
func (g geometry) shows(e extent) bool {
	return e.back > g.view.back && e.front < g.view.front && e.left > g.view.left && e.right < g.view.right
}

// approach is how far a part travels from the border of the view to the line.
func (g geometry) approach() float64 { return max(g.line-g.view.back, g.partLength) }
