package inspection

import (
	"image"
	"iter"
	"math"
	"slices"
)

// Pose is the position and rotation of a part in a frame, relative to the template image. A point p of the template
// appears at Rotate(Angle)*p + (X, Y) in the frame. Coordinates are in pixels, from the top left corner of the first
// pixel. The zero value is the identity.
type Pose struct {
	X     float64 `json:"x"`
	Y     float64 `json:"y"`
	Angle float64 `json:"angle"` // degrees, -180..180, clockwise on the screen
	// Score is the quality of the match: the fraction of the expected edges that were found, from 0 to 1. For a
	// silhouette, it compares the areas in the frame and in the template, as the smaller divided by the larger.
	Score float64 `json:"score"`
}

// ToFrame maps a point of the template to the frame.
func (p Pose) ToFrame(q Point) Point {
	sin, cos := math.Sincos(p.Angle * math.Pi / 180)
	return Point{X: cos*q.X - sin*q.Y + p.X, Y: sin*q.X + cos*q.Y + p.Y}
}

// ToTemplate maps a point of the frame to the template.
func (p Pose) ToTemplate(q Point) Point {
	sin, cos := math.Sincos(p.Angle * math.Pi / 180)
	x := q.X - p.X
	y := q.Y - p.Y
	return Point{X: cos*x + sin*y, Y: cos*y - sin*x}
}

// AreaToFrame maps a polygon of the template to the frame.
func (p Pose) AreaToFrame(polygon []Point) (a Area) {
	for _, corner := range polygon {
		a.Polygon = append(a.Polygon, p.ToFrame(corner))
	}
	return a
}

// BoxToFrame maps a box from the template to the frame and returns its bounding box, without clipping.
func (p Pose) BoxToFrame(b Box) Box { return b.Polygon().Map(p.ToFrame).Bounds() }

// BoxToTemplate maps a box from the frame to the template and returns its bounding box, without clipping.
func (p Pose) BoxToTemplate(b Box) Box { return b.Polygon().Map(p.ToTemplate).Bounds() }

// MaxAreas is the maximum length of each list of areas in a Search.
const MaxAreas = 64

// Area is a polygon, such as the outline of a part. Its coordinates are in pixels of the template image, unless
// documented otherwise.
type Area struct {
	// Template is the key of the template image that the area belongs to. If it is empty, the area applies to every
	// template.
	Template string  `json:"Template"`
	Polygon  []Point `json:"Polygon"`
}

// BoxArea converts a box to an Area that applies to every template.
func BoxArea(b Box) Area {
	return Area{Polygon: []Point{{b.X1, b.Y1}, {b.X2, b.Y1}, {b.X2, b.Y2}, {b.X1, b.Y2}}}
}

// Bounds returns the smallest box around the area.
func (a Area) Bounds() Box {
	b := Box{X1: math.Inf(1), Y1: math.Inf(1), X2: math.Inf(-1), Y2: math.Inf(-1)}
	for _, p := range a.Polygon {
		b = Box{X1: min(b.X1, p.X), Y1: min(b.Y1, p.Y), X2: max(b.X2, p.X), Y2: max(b.Y2, p.Y)}
	}
	return b
}

// Contains reports whether a point is inside the area. The result is undefined on its edge.
func (a Area) Contains(p Point) bool { return Region{Polygon: a.Polygon}.contains(p) }

// Spans yields the area's pixels as rectangles that are one row high, limited to the rectangle `clip`. A pixel belongs
// to the area if its centre is inside the polygon, by the even-odd rule.
func (a Area) Spans(clip image.Rectangle) iter.Seq[image.Rectangle] {
	return func(yield func(image.Rectangle) bool) {
		var ends []int
		rows := Region{Polygon: a.Polygon}.Rect().Intersect(clip)
		for y := rows.Min.Y; y < rows.Max.Y; y++ {
			ends = a.appendCrossings(ends[:0], float64(y)+0.5)
			slices.Sort(ends)
			for pair := range slices.Chunk(ends, 2) {
				if span := image.Rect(pair[0], y, pair[1], y+1).Intersect(clip); !span.Empty() && !yield(span) {
					return
				}
			}
		}
	}
}

// appendCrossings appends the x coordinates at which the polygon's edges cross the horizontal line at y. Each is given
// as a pixel column, rounded up to the next pixel centre.
func (a Area) appendCrossings(columns []int, y float64) []int {
	for i, p := range a.Polygon {
		if q := a.Polygon[(i+1)%len(a.Polygon)]; (p.Y > y) != (q.Y > y) {
			x := p.X + (y-p.Y)/(q.Y-p.Y)*(q.X-p.X)
			columns = append(columns, int(math.Ceil(x-0.5)))
		}
	}
	return columns
}

func (a Area) equal(other Area) bool {
	return a.Template == other.Template && slices.Equal(a.Polygon, other.Polygon)
}

// Round is the value of Search.Symmetry for a part that looks the same at every angle. The search then finds only the
// part's position.
const Round = -1

// MaxSymmetry is the highest allowed Search.Symmetry. No camera could resolve a gear with more teeth than this.
const MaxSymmetry = 10_000

// Search contains the settings for finding a part's position and rotation in a frame (see Align.Locates).
type Search struct {
	MaxAngleDeg float64 // the largest accepted rotation of the part, in either direction
	MinScore    float64 // MinScore is the lowest Pose.Score at which the part counts as found.
	// Symmetry is the part's order of rotational symmetry, such as 6 for a hexagon. Use 0 or 1 for an asymmetric part,
	// and Round for a part that looks the same at every angle. Among equivalent angles, the search picks the one
	// closest to upright.
	Symmetry int
	// Patterns lists the areas of the template whose edges are used to locate the part. Large and small areas count
	// equally. If the list is empty, all of the part's edges are used.
	Patterns []Area
	// Mask is the outline of the part in the template image. All of this outline must be visible in a frame. If Mask is
	// empty, the part fills the whole template.
	Mask []Area
	// MaskMarginPx is the width of a border around the part's outline that is also inspected, in pixels.
	MaskMarginPx float64
	// Window is the area, in frame pixels, in which the part's centre must lie. The frame is refused if the window
	// contains a second object. If empty, the window is the whole frame.
	Window []Area
	// Fixtures lists the areas that show the machine, in frame pixels. The check for an unexpected second object
	// ignores these areas.
	Fixtures []Area

	// SilhouetteThreshold is how much a pixel must differ from the background to belong to the silhouette, as a share
	// of the part's contrast. It is used only with AlignSilhouette, as are AreaPx and LengthPx.
	SilhouetteThreshold float64
	// AreaPx and LengthPx are the lower and upper limits of the silhouette's area and of its largest diameter, in frame
	// pixels. The zero value selects limits around the template's silhouette.
	AreaPx, LengthPx [2]float64
	// PaintBackground gives the background's colour to everything beyond a margin around each frame's silhouette. Only
	// surface models get these painted pixels; see Recipe.PaintsFor.
	PaintBackground bool
}

func (s Search) equal(other Search) bool {
	return s.MaxAngleDeg == other.MaxAngleDeg && s.MinScore == other.MinScore && s.Symmetry == other.Symmetry &&
		s.MaskMarginPx == other.MaskMarginPx && s.SilhouetteThreshold == other.SilhouetteThreshold &&
		s.AreaPx == other.AreaPx && s.LengthPx == other.LengthPx && s.PaintBackground == other.PaintBackground &&
		slices.EqualFunc(s.Window, other.Window, Area.equal) &&
		slices.EqualFunc(s.Fixtures, other.Fixtures, Area.equal) &&
		slices.EqualFunc(s.Patterns, other.Patterns, Area.equal) && slices.EqualFunc(s.Mask, other.Mask, Area.equal)
}

// PaintsFor reports whether the named tool's model sees a painted background, provided that it is an anomaly model. The
// name is empty for a recipe without tools. A model that checks whether a component is present is no surface model, and
// sees the original pixels, because the component may lie beside the silhouette.
func (r *Recipe) PaintsFor(tool string) bool {
	checksObjects := func(g Region) bool { return g.Each != nil && g.Tool == tool }
	if !r.Reference.PaintBackground || slices.ContainsFunc(r.Regions, checksObjects) {
		return false
	}
	t := r.Tool(tool)
	for _, rule := range t.Classes {
		if rule.Expect != nil {
			return false
		}
	}
	return len(t.Classes) > 0
}
