package locate

import (
	"cmp"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// match is one pose of a shape in a frame.
type match struct {
	at       inspection.Point // the pivot, px of the frame
	angle    float64          // radians
	mirrored bool             // the template is flipped left to right before it is turned
	growth   float64          // the share by which the part is larger than the template; see shape.stretches
	score    float64          // 0..1
}

func byScore(a, b match) int { return cmp.Compare(b.score, a.score) }

// turnBetween returns the smaller angle between two, in radians.
func turnBetween(a, b float64) float64 { return math.Abs(math.Remainder(a-b, 2*math.Pi)) }

// pose returns the match as a pose. That of a mirrored one is right only for the pivot.
func (s *shape) pose(m match) inspection.Pose {
	p := inspection.Pose{Angle: math.Remainder(m.angle, 2*math.Pi) * 180 / math.Pi, Score: m.score}
	turned := p.ToFrame(s.pivot)
	p.X = m.at.X - turned.X
	p.Y = m.at.Y - turned.Y
	return p
}

// placement maps the edges of one level into the frame.
type placement struct {
	from, to inspection.Point // the pivot
	sin, cos float64
	flip     float64 // -1 if mirrored, else 1
}

func (s *shape) place(m match, level int) placement {
	scale := scaleOf(level)
	p := placement{
		from: inspection.Point{X: s.pivot.X / scale, Y: s.pivot.Y / scale},
		to:   inspection.Point{X: m.at.X / scale, Y: m.at.Y / scale},
		flip: 1,
	}
	p.sin, p.cos = math.Sincos(m.angle)
	if m.mirrored {
		p.flip = -1
	}
	return p
}

func (p *placement) apply(e edge) edge {
	x := (e.x - p.from.X) * p.flip
	y := e.y - p.from.Y
	nx := e.nx * p.flip
	return edge{
		x:        p.to.X + p.cos*x - p.sin*y,
		y:        p.to.Y + p.sin*x + p.cos*y,
		nx:       p.cos*nx - p.sin*e.ny,
		ny:       p.sin*nx + p.cos*e.ny,
		strength: e.strength,
	}
}

// samePose is the distance within which two matches are one, in px of a level. Two edges of one polarity are further
// apart.
const samePose = 2.5

// distinct returns at most n of the matches, the best first, without those that are the same as a better one. It
// overwrites matches.
func (s *shape) distinct(matches []match, level, n int) []match {
	slices.SortStableFunc(matches, byScore)
	limit := samePose * scaleOf(level)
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

// refine moves a match onto the frame's edges at one level, and scores it by the share of all edges found there.
func (s *shape) refine(frame pyramid, m match, level int) match {
	const maxSteps, settled = 5, 0.15 // px of the level
	for range maxSteps {
		var moved float64
		if m, moved = s.step(&frame[level], m, level); moved < settled {
			break
		}
	}
	return m
}

// step is one Gauss-Newton step on the distances from edge to edge, with Cauchy weights. It returns how far the
// edges moved.
func (s *shape) step(frame *raster, m match, level int) (_ match, moved float64) {
	// The damping keeps a pose in place where the edges do not fix it, as on a circle.
	const damping = 0.5
	rows := [4][5]float64{{damping}, {1: damping}, {2: damping}, {3: damping}} // x, y, angle and size
	scale := scaleOf(level)
	radius := s.radius / scale
	tolerance := s.tolerance(level)
	place := s.place(m, level)
	var all, seen, near int
	for _, p := range s.patterns {
		all += len(p.edges[level])
		for _, e := range p.edges[level] {
			var shift inspection.Point // of the edge, at a growth of 1
			for _, axis := range s.stretches {
				along := (e.x-place.from.X)*axis.X + (e.y-place.from.Y)*axis.Y
				shift.X += along * axis.X
				shift.Y += along * axis.Y
			}
			outwards := (e.nx*shift.X + e.ny*shift.Y) / radius
			e.x += m.growth * shift.X
			e.y += m.growth * shift.Y
			e = place.apply(e)
			offset, found := frame.probe(e)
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
	if 4*seen <= all { // so few may be chance: the frame is blurred at this level, or shows something else
		return m, 0
	}
	solve(rows[0][:], rows[1][:], rows[2][:], rows[3][:])
	m.at.X += rows[0][4] * scale
	m.at.Y += rows[1][4] * scale
	m.angle += rows[2][4] / radius
	m.growth += rows[3][4] / radius
	return m, math.Hypot(rows[0][4], rows[1][4]) + math.Abs(rows[2][4]) + math.Abs(rows[3][4])
}

// finds reports whether the frame has an edge of the template where the placement puts it.
func (r *raster) finds(e edge, place *placement, tolerance float64) bool {
	offset, found := r.probe(place.apply(e))
	return found && math.Abs(offset) <= tolerance
}

// score returns the mean, over the patterns, of the share of their edges that the frame has.
func (s *shape) score(frame pyramid, m match) float64 {
	sum := 0.0
	for _, p := range s.patterns {
		place := s.place(m, p.level)
		tolerance := s.tolerance(p.level)
		found := 0
		for _, e := range p.edges[p.level] {
			if frame[p.level].finds(e, &place, tolerance) {
				found++
			}
		}
		sum += float64(found) / float64(len(p.edges[p.level]))
	}
	return sum / float64(len(s.patterns))
}
