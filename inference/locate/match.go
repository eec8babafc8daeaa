package locate

import (
	"cmp"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// match is a candidate position and angle of the part in a frame.
type match struct {
	at    inspection.Point // at is the position of the part's centre of rotation (shape.pivot), in frame pixels.
	angle float64          // radians
	// mirrored is true if the part matches the template's mirror image. The template is flipped left to right before it
	// is rotated.
	mirrored bool
	// growth is how much larger the part is than the template. For example, 0.02 means 2 % larger.
	growth float64
	score  float64 // quality of the match, from 0 to 1
}

func byScore(a, b match) int { return cmp.Compare(b.score, a.score) }

// turnBetween returns the absolute difference between two angles, from 0 to π radians.
func turnBetween(a, b float64) float64 { return math.Abs(math.Remainder(a-b, 2*math.Pi)) }

// pose converts a match to an inspection.Pose. A Pose cannot express mirroring, so for a mirrored match the result is
// correct only at the centre of rotation.
func (s *shape) pose(m match) inspection.Pose {
	p := inspection.Pose{Angle: math.Remainder(m.angle, 2*math.Pi) * 180 / math.Pi, Score: m.score}
	turned := p.ToFrame(s.pivot)
	p.X = m.at.X - turned.X
	p.Y = m.at.Y - turned.Y
	return p
}

// placement is a transform from template coordinates to frame coordinates, for one level of the image pyramid.
type placement struct {
	from, to inspection.Point // The centre of rotation is at `from` in the template and at `to` in the frame.
	sin, cos float64
	flip     float64 // -1 if mirrored, else 1
}

func newPlacement(from, to inspection.Point, angle float64, mirrored bool) placement {
	p := placement{from: from, to: to, flip: 1}
	p.sin, p.cos = math.Sincos(angle)
	if mirrored {
		p.flip = -1
	}
	return p
}

func (s *shape) place(m match, level int) placement {
	scale := vision.ScaleOf(level)
	from := inspection.Point{X: s.pivot.X / scale, Y: s.pivot.Y / scale}
	return newPlacement(from, inspection.Point{X: m.at.X / scale, Y: m.at.Y / scale}, m.angle, m.mirrored)
}

func (p *placement) point(q inspection.Point) inspection.Point {
	x, y := (q.X-p.from.X)*p.flip, q.Y-p.from.Y
	return inspection.Point{X: p.to.X + p.cos*x - p.sin*y, Y: p.to.Y + p.sin*x + p.cos*y}
}

func (p *placement) apply(e edge) edge {
	at := p.point(inspection.Point{X: e.x, Y: e.y})
	nx := e.nx * p.flip
	return edge{x: at.X, y: at.Y, nx: p.cos*nx - p.sin*e.ny, ny: p.sin*nx + p.cos*e.ny, strength: e.strength}
}

// Two matches less than samePose pixels apart, at the current pyramid level, are duplicates. Distinct edges that face
// the same way are never that close.
const samePose = 2.5

// distinct removes duplicate matches and returns at most n of the rest, best first. It modifies matches in place.
func (s *shape) distinct(matches []match, level, n int) []match {
	slices.SortStableFunc(matches, byScore)
	limit := samePose * vision.ScaleOf(level)
	kept := matches[:0]
	for _, m := range matches {
		if len(kept) == n {
			break
		}
		isNear := func(k match) bool {
			return k.mirrored == m.mirrored && math.Abs(k.at.X-m.at.X) < limit && math.Abs(k.at.Y-m.at.Y) < limit &&
				s.radius*turnBetween(k.angle, m.angle) < limit
		}
		if !slices.ContainsFunc(kept, isNear) {
			kept = append(kept, m)
		}
	}
	return kept
}

// refine adjusts a match's position and angle to fit the frame's edges, at one level of the image pyramid. The new
// score is the fraction of the template's edges that were found.
func (s *shape) refine(frame vision.Pyramid, m match, level int) match {
	// Stop after maxSteps, or as soon as a step moves the match by less than `settled` pixels.
	const maxSteps, settled = 5, 0.15
	for range maxSteps {
		var moved float64
		if m, moved = s.step(&frame[level], m, level); moved < settled {
			break
		}
	}
	return m
}

// step moves a match so that the template's edges line up better with the frame's edges. It performs one Gauss-Newton
// iteration, with Cauchy weights to limit the effect of outliers. It also returns how far the match moved, in pixels.
func (s *shape) step(frame *vision.Raster, m match, level int) (_ match, moved float64) {
	// Damping keeps the solution stable when the edges do not determine one of the unknowns, such as the angle of a
	// circle.
	const damping = 0.5
	// rows contains one linear equation for each unknown: x, y, angle and size.
	rows := [4][5]float64{{damping}, {1: damping}, {2: damping}, {3: damping}}
	scale := vision.ScaleOf(level)
	radius := s.radius / scale
	tolerance := s.tolerance(level)
	place := s.place(m, level)
	var all, seen, near int
	for _, p := range s.patterns {
		all += len(p.edges[level])
		for _, e := range p.edges[level] {
			// Compute how the edge moves as the part grows. Its displacement is m.growth * shift.
			var shift inspection.Point
			for _, axis := range s.stretches {
				along := (e.x-place.from.X)*axis.X + (e.y-place.from.Y)*axis.Y
				shift.X += along * axis.X
				shift.Y += along * axis.Y
			}
			outwards := (e.nx*shift.X + e.ny*shift.Y) / radius
			e.x += m.growth * shift.X
			e.y += m.growth * shift.Y
			e = place.apply(e)
			offset, found := probe(frame, e)
			if !found {
				continue
			}
			seen++
			if math.Abs(offset) <= tolerance {
				near++
			}
			terms := [5]float64{e.nx, e.ny, 0, outwards, offset}
			if !s.round {
				terms[2] = (e.ny*(e.x-place.to.X) - e.nx*(e.y-place.to.Y)) / radius
			}
			weight := 1 / (1 + offset*offset)
			for i := range rows {
				if factor := weight * terms[i]; factor != 0 {
					for k := range terms {
						rows[i][k] += factor * terms[k]
					}
				}
			}
		}
	}
	m.score = float64(near) / float64(max(all, 1))
	// If at most a quarter of the template's edges were found, they may be chance hits. Do not adjust the position
	// based on them.
	if 4*seen <= all {
		return m, 0
	}
	vision.Solve(rows[0][:], rows[1][:], rows[2][:], rows[3][:])
	m.at.X += rows[0][4] * scale
	m.at.Y += rows[1][4] * scale
	m.angle += rows[2][4] / radius
	m.growth += rows[3][4] / radius
	return m, math.Hypot(rows[0][4], rows[1][4]) + math.Abs(rows[2][4]) + math.Abs(rows[3][4])
}

// finds reports whether the image has an edge where the template's edge e should appear. The transform `place` gives
// the expected position.
func finds(r *vision.Raster, e edge, place *placement, tolerance float64) bool {
	offset, found := probe(r, place.apply(e))
	return found && math.Abs(offset) <= tolerance
}

// score rates a match from 0 to 1. For each pattern (an area of the template chosen for matching), it computes the
// fraction of edges found in the frame. The result is the mean of these fractions.
func (s *shape) score(frame vision.Pyramid, m match) float64 {
	sum := 0.0
	for _, p := range s.patterns {
		place := s.place(m, p.level)
		tolerance := s.tolerance(p.level)
		found := countFunc(p.edges[p.level], func(e edge) bool { return finds(&frame[p.level], e, &place, tolerance) })
		sum += float64(found) / float64(len(p.edges[p.level]))
	}
	return sum / float64(len(s.patterns))
}
