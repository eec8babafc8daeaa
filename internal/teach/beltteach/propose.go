package beltteach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/capture/belt"
)

const (
	// speedReserve is the proposed highest speed, divided by the highest in the video.
	speedReserve = 1.5
	// surveyedPairs is about the number of pairs of frames from which the motion and the image limits are estimated.
	surveyedPairs = 60
)

// proposal is a belt, and what it does with a video. In a request, the belt has only the settings that a person has
// chosen.
type proposal struct {
	product, by string
	marked      []markedFrame
	belt        inspection.Belt

	steps   []trackedStep
	parts   []belt.Part
	lost    int
	periods map[int]belt.Period
	// stored is the detector's version with the clip, once the proposal has been accepted.
	stored inspection.ModelRef
}

// trackedStep is what the tracker knows after one frame.
type trackedStep struct {
	frame  int
	tracks []belt.Track
	speed  float64
	count  int // count is the number of parts that have got a record so far.
}

// propose completes p, and keeps it as the video's proposal.
func (s *Service) propose(ctx context.Context, v *video, p *proposal) error {
	v.working.Lock()
	defer v.working.Unlock()
	v.proposal = nil
	b := &p.belt
	if err := p.prepare(v); err != nil {
		return err
	}
	active, err := s.deps.Catalog.Version(ctx, p.product, "")
	if err == nil && active.Recipe.Belt != nil { // The product's checks have learned windows of this size.
		b.WindowSize = cmp.Or(b.WindowSize, active.Recipe.Belt.WindowSize)
	} else if err != nil && !errors.Is(err, inspection.ErrUnknownRecipe) {
		return err
	}
	if err := s.teachDetector(ctx, v, p); err != nil {
		return err
	}
	b.Detector = inspection.ModelSelector{Name: v.attempt.detector.Name, Version: v.attempt.detector.Version}
	find, unload, err := s.loadDetector(ctx, *b)
	if err != nil {
		return err
	}
	defer unload()
	if err := p.follow(ctx, v, find); err != nil {
		return err
	}
	b.WindowSize = cmp.Or(b.WindowSize, p.windowSize())
	if err := validate(b); err != nil {
		return err
	}
	v.proposal = p
	return nil
}

// prepare checks a request, and derives the sizes that the marks give.
func (p *proposal) prepare(v *video) error {
	b := &p.belt
	b.FrameSize = v.size
	whole := image.Rect(0, 0, v.size.Width, v.size.Height)
	b.Box = cmp.Or(b.Box, whole)
	_, isDirection := axes[b.Direction]
	switch {
	case b.Box.Empty() || !b.Box.In(whole):
		return fmt.Errorf("%w: the box does not lie within the video's frames of %s: draw it inside",
			inspection.ErrInvalid, v.size)
	case b.Direction != "" && !isDirection:
		return fmt.Errorf("%w: direction %.40q: give right, left, down or up", inspection.ErrInvalid, b.Direction)
	case !(b.MaxSpeed >= 0 && b.Line >= 0):
		return fmt.Errorf("%w: the speed or the line is negative: give px of the frame", inspection.ErrInvalid)
	case len(p.marked) == 0 || len(p.marked) > maxMarkedFrames:
		return fmt.Errorf("%w: %d frames are marked: mark every part in 1 to %d frames",
			inspection.ErrInvalid, len(p.marked), maxMarkedFrames)
	}
	seen := map[int]bool{}
	for _, m := range p.marked {
		if frames := len(v.previews.times); m.Frame < 0 || m.Frame >= frames || seen[m.Frame] {
			return fmt.Errorf("%w: frame %d is marked twice, or is not among the frames 0 to %d: mark another",
				inspection.ErrInvalid, m.Frame, frames-1)
		}
		seen[m.Frame] = true
	}
	p.marked = withinBox(p.marked, inspection.BoxOf(b.Box))
	return setSizes(b, p.marked)
}

// validate lets the recipe's parser check a belt, so that a person learns of a wrong setting at once.
func validate(b *inspection.Belt) error {
	const rest = "name: belt\nmodel: check\nclasses: {'*': {review_at: 0.5}}\nbudget: 1s\n"
	_, err := recipe.SetBelt([]byte(rest), recipe.BeltYAML(b))
	if faults, ok := errors.AsType[recipe.Errors](err); ok {
		return fmt.Errorf("%w: %s: %s: %s", inspection.ErrInvalid, faults[0].Field, faults[0].Problem, faults[0].Remedy)
	}
	return err
}

// follow proposes the belt's direction, line, speed and image limits, and tracks the video with them.
func (p *proposal) follow(ctx context.Context, v *video, find belt.Find) error {
	b := &p.belt
	moves, err := p.survey(ctx, v, find)
	if err != nil {
		return err
	}
	b.Direction = cmp.Or(b.Direction, moves.direction())
	middle := b.Box.Min.Add(b.Box.Max).Div(2)
	if b.Direction.IsVertical() {
		middle.X = middle.Y
	}
	b.Line = cmp.Or(b.Line, float64(middle.X))
	if b.MaxSpeed > 0 {
		return p.track(ctx, v, find)
	}
	// The first guess is noisy, so the tracker measures the speed once more.
	b.MaxSpeed = math.Ceil(max(speedReserve*moves.briskSpeed(b.Direction), 1))
	if err := p.track(ctx, v, find); err != nil || len(p.parts) == 0 {
		return err
	}
	const rarely = 0.95
	b.MaxSpeed = math.Ceil(max(speedReserve*p.speed(rarely), 1))
	return p.track(ctx, v, find)
}

// survey searches pairs of consecutive frames throughout the video, and gives the belt the image limits that they pass.
func (p *proposal) survey(ctx context.Context, v *video, find belt.Find) (moves motion, _ error) {
	worker, err := imaging.NewWorker(imaging.Limits{})
	if err != nil {
		return nil, err
	}
	defer worker.Close()
	measured := survey{worker: worker}
	times := v.previews.times
	stride := max(len(times)/surveyedPairs, 2)
	// A belt with few parts may show none in the other frames, so each marked frame starts a pair too.
	isFirst := func(frame int) bool {
		return frame%stride == 0 || slices.ContainsFunc(p.marked, func(m markedFrame) bool { return m.Frame == frame })
	}
	isSecond := func(frame int) bool { return frame > 0 && isFirst(frame-1) }
	err = v.eachSmallFrame(ctx, &p.belt, func(frame int) bool { return isFirst(frame) || isSecond(frame) },
		func(frame int, small inspection.Image) error {
			parts, err := v.attempt.search(ctx, find, frame, small)
			if err != nil || !isSecond(frame) {
				return err
			}
			moves.add(&p.belt, v.attempt.found[frame-1], parts, times[frame]-times[frame-1])
			if len(parts) == 0 { // The frame may be dark, which must not widen the limits.
				return nil
			}
			return measured.add(small, parts)
		})
	p.belt.Image = measured.limits()
	return moves, err
}

// track follows the parts through the video as the camera agent would.
func (p *proposal) track(ctx context.Context, v *video, find belt.Find) error {
	p.steps = nil
	p.parts = nil
	p.lost = 0
	p.periods = map[int]belt.Period{}
	return v.replay(ctx, &p.belt, find, func(source *numberedSource, step belt.Step) error {
		p.parts = append(p.parts, step.Parts...)
		for _, period := range step.Periods {
			p.periods[period.Number] = period
		}
		if step.Picture != nil { // The parts that are in view when the video ends say nothing about the belt.
			p.lost += len(step.Unjudged)
			p.steps = append(p.steps, trackedStep{source.number, step.Tracks, step.Speed, len(p.parts)})
		}
		return nil
	})
}

// speed returns a quantile of the belt's speed, in px per second, over the frames in which parts have moved.
func (p *proposal) speed(share float64) float64 {
	var speeds []float64
	for _, step := range p.steps {
		if len(step.tracks) > 0 && step.speed > 0 {
			speeds = append(speeds, step.speed)
		}
	}
	return quantile(speeds, share)
}

// windowSize returns a size that holds the large parts of the video, and parts that are somewhat larger still.
func (p *proposal) windowSize() inspection.Size {
	const large, room, step = 0.95, 1.4, 8
	var boxes []inspection.Box
	for _, part := range p.parts {
		boxes = append(boxes, part.Box)
	}
	widths, heights := sides(boxes)
	side := func(lengths []float64, usual, limit int) int {
		return min(step*int(math.Ceil(room*max(quantile(lengths, large), float64(usual))/step)), limit)
	}
	b := &p.belt
	return inspection.Size{
		Width:  side(widths, b.PartSize.Width, b.FrameSize.Width),
		Height: side(heights, b.PartSize.Height, b.FrameSize.Height),
	}
}

// isCut reports whether a part would get REVIEW, because it is not wholly in view or does not fit into its window.
func (p *proposal) isCut(part belt.Part) bool {
	w := p.belt.WindowSize
	return part.Cut || part.Box.W() > float64(w.Width) || part.Box.H() > float64(w.Height)
}

func (p *proposal) cutParts() (n int) {
	for _, part := range p.parts {
		if p.isCut(part) {
			n++
		}
	}
	return n
}

// warnings returns what a person should mend before accepting the proposal.
func (p *proposal) warnings() (all []inspection.Problem) {
	const manyCut = 0.1
	if len(p.parts) == 0 {
		all = append(all, inspection.Problemf("BELT_NO_PARTS",
			"no part has passed the line: check the direction, and mark every part in two frames"))
	}
	if cut := p.cutParts(); float64(cut) > manyCut*float64(len(p.parts)) {
		all = append(all, inspection.Problemf("BELT_CUT_PARTS",
			"the border cuts %d of %d parts, which will get REVIEW: widen the box or the window", cut, len(p.parts)).
			With("count", cut).With("parts", len(p.parts)))
	}
	if p.lost > 0 {
		all = append(all, inspection.Problemf("BELT_LOST_PARTS",
			"the detector has lost %d parts before they could be judged: mark a frame that shows such a part", p.lost).
			With("count", p.lost))
	}
	if first, ok := p.periods[1]; ok {
		all = append(all, inspection.Problemf("BELT_UNOBSERVED",
			"parts could pass unseen in %d periods, first after %.1f s (%s): raise the highest speed or the frame "+
				"rate, or mark a further frame", len(p.periods), first.From.Seconds(), first.Detail).
			With("count", len(p.periods)).With("seconds", round(first.From.Seconds())))
	}
	return all
}
