package locate

import (
	"context"
	"fmt"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

const (
	// looseScore is the least score of a part against one other image. A template of many images scores higher.
	looseScore = 0.45
	// safeLead is the lead over every other pose that teaching wants in the good images. It is well above minLead,
	// because later parts differ more.
	safeLead = 0.15
	// worstShare of the images may fail a test: a few good images are not what they claim.
	worstShare = 0.1
)

// survey is what one good image, the seed, finds in the others. All its areas are in px of the seed.
type survey struct {
	*Locator
	sample *Sample
	seed   raster
	sights []sight
	keys   []inspection.Box // patterns that tell similar poses apart
	equal  int              // the part's symmetry; 0 if it has one pose
	axis   inspection.Point // the centre of that symmetry
	memory scratch
}

// sight is one image's part.
type sight struct {
	image  int     // index in the sample
	poses  []match // the best first
	beside bitmap  // see thumbnail.beside
}

// newSurvey searches all images for what the seed shows within a box.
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
	for i, frame := range sample.frames {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		poses := slices.DeleteFunc(s.search(&s.memory, rasterOf(frame)), func(m match) bool { return m.mirrored })
		if len(poses) == 0 || poses[0].score < looseScore {
			continue
		}
		best := poses[0]
		for _, m := range poses { // of several parts the nearest, or parts that lie still would seem to move
			nearer := distance(m.at, s.pivot) < distance(best.at, s.pivot)
			if nearer && m.score > poses[0].score-safeLead && !s.samePart(best, m) {
				best = m
			}
		}
		poses = slices.DeleteFunc(poses, func(m match) bool { return !s.samePart(best, m) })
		for k, m := range poses {
			poses[k] = s.polish(s.memory.frame, m)
		}
		at := s.centre(best)
		cell := float64(sample.cell)
		beside := sample.thumbnails[i].beside(inspection.Point{X: at.X / cell, Y: at.Y / cell})
		s.sights = append(s.sights, sight{image: i, poses: poses, beside: beside})
	}
	return s, mostOf(len(s.sights), len(sample.frames), "the parts have no common shape")
}

// mostOf returns an error unless nearly all images passed a test.
func mostOf(passed, all int, otherwise string) error {
	if passed < 2 || float64(all-passed) > max(2*worstShare*float64(all), 1) {
		return fmt.Errorf("%s: only %d of %d images fit", otherwise, passed, all)
	}
	return nil
}

// lead returns the first of the scores' highest, and how far it is above the others.
func lead(scores []float64) (best int, by float64) {
	best = slices.Index(scores, slices.Max(scores))
	by = scores[best]
	for i, score := range scores {
		if i != best {
			by = min(by, scores[best]-score)
		}
	}
	return best, by
}

// lead returns the lead of the best pose that nearly all images have.
func (s *survey) lead() float64 {
	var leads []float64
	for _, sight := range s.sights {
		by := sight.poses[0].score
		if len(sight.poses) > 1 {
			by -= sight.poses[1].score
		}
		leads = append(leads, by)
	}
	return quantile(leads, worstShare)
}

// evidence says which edges of the seed each pose of each image finds.
type evidence struct {
	edges []inspection.Point // px of the seed
	found [][][]bool         // by sight, pose and edge
}

func (s *survey) evidence() evidence {
	const maxKeyEdges = 3000
	level := levelFor(s.radius, 2*scoreRadius)
	everywhere := func(inspection.Point, float64) bool { return true }
	edges := spread(templatePyramid(s.seed).edgesOf(inspection.BoxArea(s.part), level, everywhere), maxKeyEdges)
	var ev evidence
	for _, e := range edges {
		ev.edges = append(ev.edges, inspection.Point{X: e.x * scaleOf(level), Y: e.y * scaleOf(level)})
	}
	for _, sight := range s.sights {
		s.memory.frame = s.memory.frame.build(rasterOf(s.sample.frames[sight.image]), level)
		var byPose [][]bool
		for _, m := range sight.poses {
			place := s.place(m, level)
			found := make([]bool, len(edges))
			for i, e := range edges {
				found[i] = s.memory.frame[level].finds(e, &place, reach)
			}
			byPose = append(byPose, found)
		}
		ev.found = append(ev.found, byPose)
	}
	return ev
}

// with returns the scores of each sight's poses with one more pattern, and the lead that nearly all images then have.
// The lead is 0 for a pattern that good parts do not have in common, such as a serial number.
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
			for _, e := range inside {
				if found[e] {
					own[k] += 1 / float64(len(inside))
				}
			}
			joint[k] = (patterns*sight.poses[k].score + own[k]) / (patterns + 1)
		}
		best, by := lead(joint)
		if own[best] < minKeyScore {
			by = 0
		}
		scores = append(scores, joint)
		leads = append(leads, by)
	}
	return scores, quantile(leads, worstShare)
}

// findKeys adds patterns, each the square that most widens the lead, until the poses are told apart. It reports whether
// they are. Otherwise it leaves the survey as it was.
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

// bestKey tries squares of three sizes all over the part. scores is nil if none helps.
func (s *survey) bestKey(ev evidence) (key inspection.Box, scores [][]float64, by float64) {
	by = minLead
	for _, share := range [...]float64{0.6, 0.4, 0.25} {
		size := share * s.radius
		for y := s.part.Y1 - size/2; y < s.part.Y2; y += size / 3 {
			for x := s.part.X1 - size/2; x < s.part.X2; x += size / 3 {
				box := inspection.Box{X1: x, Y1: y, X2: x + size, Y2: y + size}
				// A smaller square must be clearly better: it has fewer edges to lose.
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

// findSymmetry counts the poses that look alike, and finds the point that they turn about.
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
			// The turn q = R p + t from one pose to the other leaves c in place, where (I - R) c = t.
			other := s.pose(m)
			t := best.ToTemplate(inspection.Point{X: other.X, Y: other.Y})
			sin, cos := math.Sincos((other.Angle - best.Angle) * math.Pi / 180)
			sum.X += (1-cos)*t.X - sin*t.Y
			sum.Y += sin*t.X + (1-cos)*t.Y
			weights += 2 - 2*cos
		}
		counts = append(counts, count)
	}
	s.equal = max(int(quantile(counts, 0.75)), 2)
	s.axis = centreOf(s.part)
	if weights > 1 {
		s.axis = inspection.Point{X: sum.X / weights, Y: sum.Y / weights}
	}
	if s.equal > roundTurns {
		s.equal = s.teeth()
	}
}

// teeth returns the symmetry of a part with more poses than a search lists reliably. It turns the seed about its axis,
// and takes the strongest harmonic of its score against itself. Without a clear one the part is Round.
func (s *survey) teeth() int {
	const steps = 1024
	s.memory.frame = s.memory.frame.build(s.seed, s.coarsest())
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
		if swing := 4 * cmplx.Abs(harmonics[n]) / steps; swing > strongest { // from peak to peak
			teeth = n
			strongest = swing
		}
	}
	return teeth
}

func (s *survey) turns() int { return Turns(inspection.Search{Symmetry: s.equal}) }

// poseOf returns the pose of the seed's part in an image. For a symmetric part, turn chooses among the equal ones.
func (s *survey) poseOf(sight sight, turn int) inspection.Pose {
	angle := 360 * float64(turn) / float64(s.turns())
	if s.equal == inspection.Round {
		const golden = 137.5 // degrees: no two turns are close, whatever the pitch of a gear
		angle = golden * float64(turn)
	}
	return then(turnAbout(s.axis, angle), s.pose(sight.poses[0]))
}

// moves reports whether the parts turn or shift by more than a model of unmoved images puts up with.
func (s *survey) moves() bool {
	const maxTurn, maxShift = 12, 0.5 // degrees, and share of the radius, from one image to the next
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
	return s.equal != inspection.Round && quantile(turns, 0.75) > maxTurn || quantile(shifts, 0.75) > maxShift*s.radius
}
