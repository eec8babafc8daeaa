package locate

import (
	"errors"
	"fmt"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// For speed, each step of the search shrinks the image as far as it can. These constants say how large the part must
// remain, in pixels of the shrunken image.
const (
	// voteRadius is the part's minimum radius during the first, rough search (the Hough transform).
	voteRadius  = 12
	scoreRadius = 48 // scoreRadius is the part's minimum radius when candidate matches are scored.
	// patternSide is the smallest size, in pixels along the longer side, to which a pattern is downscaled for scoring.
	// A pattern is an area of the template that is used for matching.
	patternSide  = 32
	maxTopRadius = 2 * scoreRadius
)

// Limits on the number of edge points.
const (
	// minEdges is the fewest edge points that a pattern (a template area used for matching) may have.
	minEdges = 12
	maxEdges = 160 // maxEdges is the most edge points kept for one pattern in each downscaled image.
	// maxFinalEdges limits the number of edge points at full resolution. It is higher than maxEdges, because these
	// points determine the accuracy of the final match.
	maxFinalEdges = 400
	// maxVoters limits the total number of edge points in the Hough transform, whose vote counts must fit in 7 bits.
	maxVoters = 48
)

// shape is the model of a part that the search looks for. It contains the template's edge points at each level of the
// image pyramid. A shape is read-only.
type shape struct {
	// pivot is the centre of rotation, in template pixels. It is the middle of the edges' bounding box.
	pivot    inspection.Point
	radius   float64 // distance from the pivot to the furthest edge, in template pixels
	patterns []pattern
	// top is the level of the image pyramid at which the first, rough search (the Hough transform) runs.
	top    int
	voters []edge // the edges that the Hough transform uses
	// decisive is the highest-resolution level of the image pyramid that is needed to score a match.
	decisive int
	round    bool // round is true if the part has no orientation. Its angle is then always 0.
	// stretches lists the axes along which the shape may be scaled to fit a part. They are perpendicular to each other.
	// With no axes, the shape's size is fixed.
	stretches []inspection.Point
	hull      inspection.Area // convex hull of the edges, in template pixels
}

type pattern struct {
	edges [][]edge // edges lists the pattern's edge points for each level of the image pyramid.
	level int      // level is the level of the image pyramid that is used to compute this pattern's match score.
}

// templatePyramid builds an image pyramid for a template. It pads the template first, so that each level's size can be
// halved exactly.
func templatePyramid(template vision.Raster) vision.Pyramid {
	top := vision.LevelFor(math.Hypot(float64(template.W), float64(template.H))/2, voteRadius)
	return vision.Pyramid{}.Build(template.PaddedGrey(1<<top), top)
}

// edgesOf returns the edge points within area a, at one level of the pyramid. It keeps only points on or near the part:
// onPart(p, d) must report whether p is within d template pixels of the part.
func edgesOf(p vision.Pyramid, a inspection.Area, level int, onPart func(inspection.Point, float64) bool) []edge {
	scale := vision.ScaleOf(level)
	b := a.Bounds()
	rect := image.Rect(int(b.X1/scale), int(b.Y1/scale), int(b.X2/scale)+1, int(b.Y2/scale)+1)
	return edgesIn(&p[level], rect, func(x, y float64) bool {
		at := inspection.Point{X: x * scale, Y: y * scale}
		return onPart(at, scale+2) && a.Contains(at)
	})
}

// newShape extracts the edge points from the given areas of a template. It fails if an area has too few edges to be
// matched.
func newShape(
	levels vision.Pyramid,
	areas []inspection.Area,
	onPart func(inspection.Point, float64) bool,
) (*shape, error) {
	s := &shape{}
	var points inspection.Area
	for i, a := range areas {
		var p pattern
		for level := range levels {
			limit := maxEdges
			if level == 0 {
				limit = maxFinalEdges
			}
			p.edges = append(p.edges, spread(edgesOf(levels, a, level, onPart), limit))
		}
		finest := slices.IndexFunc(p.edges, enough)
		if finest < 0 {
			return nil, fmt.Errorf("pattern %d has almost no edges: put it on an outline, a hole or a print", i+1)
		}
		for _, e := range p.edges[finest] {
			points.Polygon = append(points.Polygon,
				inspection.Point{X: e.x * vision.ScaleOf(finest), Y: e.y * vision.ScaleOf(finest)})
		}
		s.patterns = append(s.patterns, p)
	}
	s.hull.Polygon = inspection.ConvexHull(points.Polygon)
	s.pivot = centreOf(points.Bounds())
	for _, p := range points.Polygon {
		s.radius = max(s.radius, distance(p, s.pivot))
	}
	s.decisive = len(levels)
	for i := range s.patterns {
		p := &s.patterns[i]
		b := areas[i].Bounds()
		p.level = min(
			vision.LevelFor(s.radius, scoreRadius),
			vision.LevelFor(max(b.W(), b.H()), patternSide),
			len(levels)-1,
		)
		for p.level > 0 && !enough(p.edges[p.level]) {
			p.level--
		}
		// Fall back to a lower resolution, because downscaling can make blurred edges sharp enough to detect.
		if !enough(p.edges[p.level]) {
			p.level = slices.IndexFunc(p.edges, enough)
		}
		s.decisive = min(s.decisive, p.level)
	}
	return s, s.chooseVoters(min(vision.LevelFor(s.radius, voteRadius), len(levels)-1))
}

func enough(edges []edge) bool { return len(edges) >= minEdges }

// chooseVoters picks the template's edge points that vote in the coarse search (a Hough transform), sharing them
// equally among s.patterns. It starts at level `top` of the image pyramid, and moves to finer levels until it has
// enough points.
func (s *shape) chooseVoters(top int) error {
	for s.top = top; s.top >= 0 && s.radius/vision.ScaleOf(s.top) <= maxTopRadius; s.top-- {
		s.voters = nil
		for _, p := range s.patterns {
			s.voters = append(s.voters, spread(p.edges[s.top], max(maxVoters/len(s.patterns), 1))...)
		}
		if enough(s.voters) {
			return nil
		}
	}
	return errors.New("the patterns are too small and too far apart: add a larger pattern, such as the part's outline")
}

// coarsest returns the most strongly downscaled level of the image pyramid that a search for this shape needs.
func (s *shape) coarsest() int {
	return max(s.top, slices.MaxFunc(s.patterns, func(a, b pattern) int { return a.level - b.level }).level)
}

// tolerance returns how far an edge may be from its expected position, in pixels of the given pyramid level. The result
// is about 2 % of the part's radius, to allow for variation between parts.
func (s *shape) tolerance(level int) float64 {
	return min(max(s.radius/vision.ScaleOf(level)/scoreRadius, 1), reach)
}

func centreOf(b inspection.Box) inspection.Point {
	return inspection.Point{X: (b.X1 + b.X2) / 2, Y: (b.Y1 + b.Y2) / 2}
}

func distance(a, b inspection.Point) float64 { return math.Hypot(a.X-b.X, a.Y-b.Y) }
