package belt

import (
	"fmt"
	"image"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// The simulated belt is 400 px long, and its parts of 40 px usually move by 6 px in each frame.
const (
	frameTime  = 40 * time.Millisecond
	viewLength = 400.0
	partSide   = 40.0
	usualStep  = 6.0
	faultFrom  = 60  // the frame at which a scene's fault begins
	aftermath  = 100 // the number of frames after the fault
)

func testBelt(direction inspection.BeltDirection) *inspection.Belt {
	return &inspection.Belt{
		FrameSize:  inspection.Size{Width: viewLength, Height: viewLength},
		Box:        image.Rect(0, 0, viewLength, viewLength),
		Direction:  direction,
		Line:       viewLength / 2,
		MaxSpeed:   1.5 * usualStep / frameTime.Seconds(),
		PartSize:   inspection.Size{Width: partSide, Height: partSide},
		WindowSize: inspection.Size{Width: 64, Height: 64},
		SmallSize:  inspection.Size{Width: viewLength / 2, Height: viewLength / 2},
	}
}

// scene is a belt with a fault that lasts for `frames` frames from faultFrom on.
type scene struct {
	frames int
	// step returns the belt's motion in the nth frame of the fault. If it is nil, the belt runs on.
	step func(n int) float64
	// These say what the fault does to a frame: it never arrives, is too dark, repeats the last one, or lacks the boxes
	// behind the line.
	drops, darkens, freezes, hides bool
	want                           inspection.UnobservedReason // want is empty if there must be no period.
}

func (c scene) length() int { return faultFrom + c.frames + aftermath }

func backAndForth(frames int) scene {
	return scene{frames: 2 * frames, step: func(n int) float64 { return math.Copysign(usualStep, float64(n-frames)) }}
}

type simulatedPart struct {
	start, lane float64
	crossedAt   time.Duration // crossedAt is 0 if the part has not crossed.
	records     int
}

// simulation runs a tracker on the noisy boxes of a scene.
type simulation struct {
	*Tracker
	random   *rand.Rand
	parts    []*simulatedPart
	travel   float64
	unjudged int
	periods  map[int]Period
	// partOfTrack has the part on which each track was last seen.
	partOfTrack map[int]*simulatedPart
}

func newSimulation(direction inspection.BeltDirection, pitch float64, isEven bool) *simulation {
	s := &simulation{
		Tracker: NewTracker(testBelt(direction)),
		random:  rand.New(rand.NewPCG(1, uint64(pitch))),
		periods: map[int]Period{},

		partOfTrack: map[int]*simulatedPart{},
	}
	for _, lane := range []float64{100, 141, 300} {
		for at := 130.0; at > -600*usualStep; at -= pitch {
			s.parts = append(s.parts, &simulatedPart{start: at, lane: lane})
			if !isEven {
				at -= pitch * s.random.Float64()
			}
		}
	}
	return s
}

// boxes returns what a detector would find. It misses one part in thirty.
func (s *simulation) boxes(upTo float64) (found []inspection.Candidate) {
	jitter := func(v float64) float64 { return v + s.random.NormFloat64() }
	for _, p := range s.parts {
		centre := p.start + s.travel
		if centre < -partSide/4 || centre > upTo+partSide/4 || s.random.IntN(30) == 0 {
			continue
		}
		e := extent{
			max(jitter(centre-partSide/2), 0), min(jitter(centre+partSide/2), viewLength),
			jitter(p.lane - partSide/2), jitter(p.lane + partSide/2),
		}
		b := s.boxOf(e.moved(s.view.back, 0))
		found = append(found, inspection.Candidate{
			Score: 0.9,
			Box:   inspection.Box{X1: b.X1 / 2, Y1: b.Y1 / 2, X2: b.X2 / 2, Y2: b.Y2 / 2},
		})
	}
	return found
}

func (s *simulation) take(events Events) {
	for _, k := range s.Tracks() {
		e := s.extentOf(k.Box).moved(-s.view.back, 0)
		i := slices.IndexFunc(s.parts, func(p *simulatedPart) bool {
			return math.Abs(p.lane-e.lane()) < partSide/2 && math.Abs(p.start+s.travel-e.centre()) < partSide/2
		})
		if k.Seen && i >= 0 && s.latest == s.changedAt {
			s.partOfTrack[k.ID] = s.parts[i]
		}
	}
	for _, part := range slices.Concat(events.Parts, events.Unjudged) {
		s.partOfTrack[part.ID].records++
	}
	s.unjudged += len(events.Unjudged)
	for _, p := range events.Periods {
		s.periods[p.Number] = p
	}
}

func (s *simulation) run(c scene) {
	var frames sampler
	var last []inspection.Candidate
	for frame := range c.length() {
		now := time.Duration(frame) * frameTime
		isFaulty := frame >= faultFrom && frame < faultFrom+c.frames
		if isFaulty && c.step != nil {
			s.travel += c.step(frame - faultFrom)
		} else {
			s.travel += usualStep
		}
		for _, p := range s.parts {
			if p.crossedAt == 0 && p.start+s.travel >= viewLength/2 {
				p.crossedAt = now
			}
		}
		switch {
		case isFaulty && c.drops, !frames.picks(s.belt, now):
		case isFaulty && c.darkens:
			s.take(s.Miss(now, inspection.UnobservedImage, "too dark"))
		case isFaulty && c.freezes:
			s.take(s.Step(Observation{Time: now, Boxes: last, IsRepeated: true}))
		case isFaulty && c.hides:
			s.take(s.Step(Observation{Time: now, Boxes: s.boxes(viewLength/2 - partSide/2)}))
		default:
			last = s.boxes(viewLength)
			s.take(s.Step(Observation{Time: now, Boxes: last}))
		}
	}
	s.take(s.End())
}

// check requires one record of each part outside the periods.
func (s *simulation) check(t *testing.T, c scene) {
	t.Helper()
	for _, p := range s.parts {
		isExcused := p.crossedAt > time.Duration(c.length()-10)*frameTime
		for _, period := range s.periods {
			isExcused = isExcused || period.From <= p.crossedAt && p.crossedAt <= period.To
		}
		want := 1
		if p.crossedAt == 0 {
			want = 0
		}
		if p.records != want && !isExcused {
			t.Errorf("the part that crossed at %v has %d records; periods: %v", p.crossedAt, p.records, s.periods)
		}
	}
	crossing := time.Duration(math.Ceil(viewLength/usualStep)) * frameTime
	for _, p := range s.periods {
		if p.From < faultFrom*frameTime-crossing || p.To > time.Duration(faultFrom+c.frames)*frameTime+crossing {
			t.Errorf("the period %v is far longer than the fault", p)
		}
	}
}

func TestEachPartHasOneRecordOrLiesInAPeriod(t *testing.T) {
	long := backAndForth(60)
	long.want = inspection.UnobservedReversal
	scenes := map[string]scene{
		"healthy":        {},
		"stop":           {frames: 300, step: func(int) float64 { return 0 }},
		"shake":          {frames: 100, step: func(n int) float64 { return 5 * math.Sin(float64(n)) }},
		"short reversal": backAndForth(10),
		"long reversal":  long,
		"a lost frame":   {frames: 1, drops: true},
		"lost frames":    {frames: 31, drops: true, want: inspection.UnobservedLostFrames},
		"dark spell":     {frames: 100, darkens: true, want: inspection.UnobservedImage},
		"frozen camera":  {frames: 280, freezes: true, want: inspection.UnobservedFrozen},
		"no boxes":       {frames: 150, hides: true},
		"too fast": {
			frames: 100,
			step:   func(n int) float64 { return usualStep * min(1+float64(min(n, 99-n))/8, 3.5) },
			want:   inspection.UnobservedTooFast,
		},
	}
	directions := []inspection.BeltDirection{
		inspection.BeltRight, inspection.BeltLeft, inspection.BeltDown, inspection.BeltUp,
	}
	for name, c := range scenes {
		for i, pitch := range []float64{42, 42, 70, 250} {
			t.Run(fmt.Sprint(name, "/", directions[i]), func(t *testing.T) {
				s := newSimulation(directions[i], pitch, i == 0)
				s.run(c)
				s.check(t, c)
				if got := s.periods[1].Reason; got != c.want {
					t.Errorf("got the periods %v, want the reason %q", s.periods, c.want)
				}
				if c.hides != (s.unjudged > 0) && c.want == "" {
					t.Errorf("%d parts are unjudged", s.unjudged)
				}
			})
		}
	}
}

// These faults are short enough to be bridged, unless the parts' even pitch makes that unsafe.
func TestShortGapsLoseNoPartInSilence(t *testing.T) {
	for frames := 2; frames < 24; frames += 3 {
		for i, pitch := range []float64{42, 42, 250} {
			for _, step := range []float64{0, usualStep, 1.5 * usualStep} {
				c := scene{frames: frames, drops: true, step: func(int) float64 { return step }}
				s := newSimulation(inspection.BeltRight, pitch, i == 0)
				s.run(c)
				s.check(t, c)
				if frames < 9 && i == 2 && len(s.periods) > 0 {
					t.Errorf("%d frames between single parts gave the periods %v", frames, s.periods)
				}
			}
		}
	}
}

// The rows lie on rods. If the belt gains one row in each frame, only the parts' places on the rods betray that.
func TestFullBeltThatRacesGivesAPeriod(t *testing.T) {
	const pitch = 42
	k := NewTracker(testBelt(inspection.BeltRight))
	var travel float64
	var periods []Period
	for frame := range 40 {
		if travel += usualStep; frame >= 20 {
			travel += pitch
		}
		var corners []inspection.Point
		for row := range uint64(40) {
			random := rand.New(rand.NewPCG(2, row))
			x := travel + viewLength - pitch*float64(row)
			if x < 0 || x > viewLength-partSide {
				continue
			}
			for y := 5 + 30*random.Float64(); y < viewLength-50; y += 41 + 30*random.Float64() {
				corners = append(corners, inspection.Point{X: x, Y: y})
			}
		}
		periods = append(periods, stepWith(k, frame, corners...).Periods...)
	}
	if len(periods) == 0 || periods[0].Reason != inspection.UnobservedTooFast || periods[0].From < 15*frameTime {
		t.Errorf("got the periods %v, want one from frame 20 on", periods)
	}
}

// stepWith passes a tracker the boxes of parts of 40 px, which are given by their top left corners in the frame.
func stepWith(k *Tracker, frame int, corners ...inspection.Point) Events {
	var boxes []inspection.Candidate
	for _, p := range corners {
		box := inspection.Box{X1: max(p.X, 0) / 2, Y1: p.Y / 2, X2: (p.X + partSide) / 2, Y2: (p.Y + partSide) / 2}
		boxes = append(boxes, inspection.Candidate{Score: 1, Box: box})
	}
	return k.Step(Observation{Time: time.Duration(frame) * frameTime, Boxes: boxes})
}

// In perspective, a part that is entering lags behind the others, and so does not fit its track after a long gap.
func TestLongGapIsNotBridgedIfAPartMayHaveTwoTracks(t *testing.T) {
	k := NewTracker(testBelt(inspection.BeltRight))
	var events Events
	for _, frame := range []int{0, 1, 2, 3, 21} {
		x := usualStep * float64(frame)
		events = stepWith(k, frame,
			inspection.Point{X: x/2 - 20, Y: 50}, inspection.Point{X: 50 + x, Y: 150},
			inspection.Point{X: 100 + x, Y: 220}, inspection.Point{X: 150 + x, Y: 300})
	}
	if len(events.Periods) != 1 {
		t.Errorf("got %+v, want a period", events)
	}
}

func TestLateTrackThatRunsBackwardsGetsNoRecord(t *testing.T) {
	k := NewTracker(testBelt(inspection.BeltRight))
	for frame := range 60 {
		x := usualStep * float64(min(frame, 60-frame))
		corners := []inspection.Point{{X: x - 30, Y: 50}}
		if frame >= 30 {
			corners = append(corners, inspection.Point{X: x + 130, Y: 200})
		}
		if parts := stepWith(k, frame, corners...).Parts; len(parts) > 0 {
			t.Fatalf("frame %d: got the records %+v", frame, parts)
		}
	}
}

func TestReleaseKeepsTheTracks(t *testing.T) {
	s := newSimulation(inspection.BeltRight, 42, false)
	for frame := range faultFrom + aftermath {
		if frame == faultFrom {
			moved := testBelt(inspection.BeltRight)
			moved.Line -= partSide
			s.take(s.SetBelt(moved))
		}
		s.travel += usualStep
		s.take(s.Step(Observation{Time: time.Duration(frame) * frameTime, Boxes: s.boxes(viewLength)}))
	}
	for _, p := range s.parts {
		if p.start+s.travel > viewLength/2 && p.records != 1 {
			t.Errorf("the part at %.0f has %d records", p.start, p.records)
		}
	}
	if len(s.periods) > 0 || len(s.Tracks()) > 40 {
		t.Errorf("got the periods %v and %d tracks", s.periods, len(s.Tracks()))
	}
}
