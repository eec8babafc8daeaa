package locate

import (
	"context"
	"fmt"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

const (
	// looseScore is the minimum match score while a single sample image serves as the template. It is low because one
	// image matches less well than the final template, which is built from many.
	looseScore = 0.45
	// safeLead is how far the best match in a sample image must outscore the second best to count as unambiguous. It is
	// stricter than minLead, the margin used in production, because real parts vary more than the samples do.
	safeLead = 0.15
	// worstShare is the fraction of sample images that may be ignored as outliers. It allows for a few images that do
	// not really show a good part.
	worstShare = 0.1
)

// survey records where the part is in each sample image. One of the images, called the seed, serves as a temporary
// template for the search. All areas are in the seed image's coordinates.
type survey struct {
	*Locator
	sample *Sample
	seed   vision.Raster
	sights []sight
	// keys marks the features, such as a notch, that show which way round a nearly symmetric part lies. They are used
	// as extra areas to match.
	keys []inspection.Box
	// equal is the part's rotational symmetry, for example 4 for a square. It is 0 if the part is not symmetric.
	equal  int
	axis   inspection.Point // the centre of the rotational symmetry
	memory scratch
}

// sight records where the part was found in one sample image.
type sight struct {
	image  int           // index of the image in Sample.frames
	poses  []match       // poses lists the positions and angles at which the part matches, best first.
	beside vision.Bitmap // beside marks the thumbnail pixels that belong to other objects, such as neighbouring parts.
}

// newSurvey locates the part in every sample image. The pattern that it searches for is the box `part` in
// sample.frames[seed].
func newSurvey(ctx context.Context, sample *Sample, seed int, part inspection.Box) (*survey, error) {
	s := &survey{sample: sample, seed: rasterOf(sample.frames[seed])}
	var err error
	s.Locator, err = newLocator(s.seed, inspection.ReferenceSpec{Search: inspection.Search{
		MaxAngleDeg: 180,
		MinScore:    looseScore,
		Patterns:    []inspection.Area{inspection.BoxArea(part)},
	}}, "")
	if err != nil {
		return nil, fmt.Errorf("the part cannot be searched for: %w", err)
	}
	s.part = part
	s.sights = make([]sight, len(sample.frames))
	err = parallel.Try(ctx, len(sample.frames), func(memory *scratch, i int) error {
		frame := sample.frames[i]
		poses := slices.DeleteFunc(s.search(memory, rasterOf(frame)), func(m match) bool { return m.mirrored })
		if len(poses) == 0 || poses[0].score < looseScore {
			return nil
		}
		best := poses[0]
		// If several parts match about equally well, take the one nearest to where the template has it. Picking a
		// different part in each image would make stationary parts seem to move.
		for _, m := range poses {
			nearer := distance(m.at, s.pivot) < distance(best.at, s.pivot)
			if nearer && m.score > poses[0].score-safeLead && !s.samePart(best, m) {
				best = m
			}
		}
		poses = slices.DeleteFunc(poses, func(m match) bool { return !s.samePart(best, m) })
		for k, m := range poses {
			poses[k] = s.polish(memory.frame, m)
		}
		at := s.centre(best)
		cell := float64(sample.cell)
		beside := sample.thumbnails[i].beside(inspection.Point{X: at.X / cell, Y: at.Y / cell})
		s.sights[i] = sight{image: i, poses: poses, beside: beside}
		return nil
	})
	if err != nil {
		return nil, err
	}
	s.sights = slices.DeleteFunc(s.sights, func(found sight) bool { return found.poses == nil })
	return s, mostOf(len(s.sights), len(sample.frames), "the parts have no common shape")
}

// mostOf returns an error unless nearly all images passed a test.
func mostOf(passed, all int, otherwise string) error {
	if passed < 2 || float64(all-passed) > max(2*worstShare*float64(all), 1) {
		return fmt.Errorf("%s: only %d of %d images fit", otherwise, passed, all)
	}
	return nil
}

// lead returns the index of the highest score, and its margin over the runner-up.
func lead(scores []float64) (best int, by float64) {
	best = slices.Index(scores, slices.Max(scores))
	others := slices.Concat([]float64{0}, scores[:best], scores[best+1:])
	return best, scores[best] - slices.Max(others)
}

// lead measures how clearly the part is located, as the gap between the best and second-best match scores in an image.
// It returns the smallest gap over all images, ignoring a few outliers.
func (s *survey) lead() float64 {
	var leads []float64
	for _, sight := range s.sights {
		poses := append(slices.Clip(sight.poses), match{})
		leads = append(leads, poses[0].score-poses[1].score)
	}
	return vision.Quantile(leads, worstShare)
}

// evidence records which of the template's edge points each candidate match has found. It shows which edges reveal a
// part's orientation.
type evidence struct {
	// edges lists the edge points, in pixels of the sample image that serves as the template.
	edges []inspection.Point
	// found[i][k][e] is true if candidate match k in survey.sights[i] has found edge point e.
	found [][][]bool
}

func (s *survey) evidence() evidence {
	const maxKeyEdges = 3000
	level := vision.LevelFor(s.radius, 2*scoreRadius)
	everywhere := func(inspection.Point, float64) bool { return true }
	edges := spread(edgesOf(templatePyramid(s.seed), inspection.BoxArea(s.part), level, everywhere), maxKeyEdges)
	var ev evidence
	for _, e := range edges {
		ev.edges = append(ev.edges, inspection.Point{X: e.x * vision.ScaleOf(level), Y: e.y * vision.ScaleOf(level)})
	}
	for _, sight := range s.sights {
		s.memory.frame = s.memory.frame.Build(rasterOf(s.sample.frames[sight.image]), level)
		var byPose [][]bool
		for _, m := range sight.poses {
			place := s.place(m, level)
			isFound := func(e edge) bool { return finds(&s.memory.frame[level], e, &place, reach) }
			byPose = append(byPose, valuesOf(edges, isFound))
		}
		ev.found = append(ev.found, byPose)
	}
	return ev
}

// with tests whether also matching the area `key` would help to tell which way round the part lies.
//
// scores[i][k] is the score that pose k would then get in image i. `by` is how far the best pose would lead the next
// best, in nearly all images. It is 0 if the area differs between good parts, as a serial number does.
func (s *survey) with(ev evidence, key inspection.Box) (scores [][]float64, by float64) {
	const minKeyScore = 0.75
	var inside []int
	for i, p := range ev.edges {
		if p.X >= key.X1 && p.X < key.X2 && p.Y >= key.Y1 && p.Y < key.Y2 {
			inside = append(inside, i)
		}
	}
	if len(inside) < 2*minEdges {
		return nil, 0
	}
	patterns := float64(1 + len(s.keys))
	var leads []float64
	for i, sight := range s.sights {
		own := make([]float64, len(sight.poses))
		joint := make([]float64, len(sight.poses))
		for k, found := range ev.found[i] {
			own[k] = float64(countFunc(inside, func(e int) bool { return found[e] })) / float64(len(inside))
			joint[k] = (patterns*sight.poses[k].score + own[k]) / (patterns + 1)
		}
		best, by := lead(joint)
		if own[best] < minKeyScore {
			by = 0
		}
		scores = append(scores, joint)
		leads = append(leads, by)
	}
	return scores, vision.Quantile(leads, worstShare)
}

// findKeys looks for keys: square areas of the part that show which way round it lies. It adds the best candidates to
// s.keys until the orientation is clear in nearly all sample images. If that cannot be achieved, it returns false and
// leaves s unchanged.
func (s *survey) findKeys() bool {
	const maxKeys = 2
	if s.lead() >= safeLead {
		return true
	}
	before := slices.Clone(s.sights)
	for i := range s.sights {
		s.sights[i].poses = slices.Clone(s.sights[i].poses)
	}
	ev := s.evidence()
	for len(s.keys) < maxKeys {
		key, scores, by := s.bestKey(ev)
		if scores == nil {
			break
		}
		s.keys = append(s.keys, key)
		for i, sight := range s.sights {
			for k := range sight.poses {
				sight.poses[k].score = scores[i][k]
			}
		}
		if by >= safeLead {
			for _, sight := range s.sights {
				slices.SortStableFunc(sight.poses, byScore)
			}
			return true
		}
	}
	s.sights = before
	s.keys = nil
	return false
}

// bestKey searches the part for the square area that shows its orientation most clearly, such as an area with a notch.
// If no square helps, scores is nil.
func (s *survey) bestKey(ev evidence) (key inspection.Box, scores [][]float64, by float64) {
	by = minLead
	for _, share := range [...]float64{0.6, 0.4, 0.25} {
		size := share * s.radius
		for y := s.part.Y1 - size/2; y < s.part.Y2; y += size / 3 {
			for x := s.part.X1 - size/2; x < s.part.X2; x += size / 3 {
				box := inspection.Box{X1: x, Y1: y, X2: x + size, Y2: y + size}
				// Large squares match more reliably and are tried first, so a later square must be clearly better to
				// win.
				if with, lead := s.with(ev, box); lead > by+0.02 {
					key = box
					scores = with
					by = lead
				}
			}
		}
	}
	return key, scores, by
}

// findSymmetry determines the part's rotational symmetry, by counting the angles at which the part matches about
// equally well. It stores the count in s.equal and the centre of rotation in s.axis.
func (s *survey) findSymmetry() {
	var counts []float64
	var sum inspection.Point
	weights := 1e-6
	for _, sight := range s.sights {
		best := s.pose(sight.poses[0])
		count := 0.0
		for _, m := range sight.poses {
			if m.score < best.Score-safeLead {
				break
			}
			count++
			// Estimate the centre c of the rotation between the two matches. With rotation matrix R and translation t,
			// the centre satisfies (I - R) c = t.
			other := s.pose(m)
			t := best.ToTemplate(inspection.Point{X: other.X, Y: other.Y})
			sin, cos := math.Sincos((other.Angle - best.Angle) * math.Pi / 180)
			sum.X += (1-cos)*t.X - sin*t.Y
			sum.Y += sin*t.X + (1-cos)*t.Y
			weights += 2 - 2*cos
		}
		counts = append(counts, count)
	}
	s.equal = max(int(vision.Quantile(counts, 0.75)), 2)
	s.axis = centreOf(s.part)
	if weights > 1 {
		s.axis = inspection.Point{X: sum.X / weights, Y: sum.Y / weights}
	}
	if s.equal > roundTurns {
		s.equal = s.teeth()
	}
}

// teeth counts the teeth of a gear-like part, which has too many symmetries for the normal search to count. It matches
// an image against itself at all angles of a full turn, where the score peaks once per tooth. If the score has no clear
// period, teeth returns inspection.Round.
func (s *survey) teeth() int {
	const steps = 1024
	s.memory.frame = s.memory.frame.Build(s.seed, s.coarsest())
	var harmonics [steps / 4]complex128
	for i := range steps {
		turn := float64(i) / steps
		m := match{at: turnAbout(s.axis, 360*turn).ToFrame(s.pivot), angle: 2 * math.Pi * turn}
		score := s.score(s.memory.frame, m)
		for n := range harmonics {
			harmonics[n] += cmplx.Rect(score, float64(n)*m.angle)
		}
	}
	teeth := inspection.Round
	strongest := safeLead
	for n := roundTurns + 1; n < len(harmonics); n++ {
		// swing is the peak-to-peak variation of the score at a frequency of n cycles per revolution.
		if swing := 4 * cmplx.Abs(harmonics[n]) / steps; swing > strongest {
			teeth = n
			strongest = swing
		}
	}
	return teeth
}

func (s *survey) turns() int { return Turns(inspection.Search{Symmetry: s.equal}) }

// poseOf returns the part's pose in a sample image, relative to the template s.seed. A symmetric part has several
// equivalent poses, and turn selects one. For a square, turn 1 adds 90°.
func (s *survey) poseOf(sight sight, turn int) inspection.Pose {
	angle := 360 * float64(turn) / float64(s.turns())
	if s.equal == inspection.Round {
		// Step by the golden angle, in degrees, so that the rotations do not line up with repeating features such as
		// gear teeth.
		const golden = 137.5
		angle = golden * float64(turn)
	}
	return then(turnAbout(s.axis, angle), s.pose(sight.poses[0]))
}

// moves reports whether the part's position or angle varies widely between images. If it does, the part must be located
// before a model can inspect it.
func (s *survey) moves() bool {
	// A part counts as stationary if, between consecutive images, it turns by at most maxTurn degrees and moves by at
	// most maxShift times its radius.
	const maxTurn, maxShift = 12, 0.5
	var turns, shifts []float64
	for i, sight := range s.sights[1:] {
		a := s.poseOf(s.sights[i], 0)
		b := s.poseOf(sight, 0)
		turns = append(turns, math.Abs(math.Remainder(a.Angle-b.Angle, 360/float64(s.turns()))))
		at := centreOf(s.part)
		if s.equal != 0 {
			at = s.axis
		}
		shifts = append(shifts, distance(a.ToFrame(at), b.ToFrame(at)))
	}
	return s.equal != inspection.Round && vision.Quantile(turns, 0.75) > maxTurn ||
		vision.Quantile(shifts, 0.75) > maxShift*s.radius
}
