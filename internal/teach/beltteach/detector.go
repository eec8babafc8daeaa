package beltteach

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/capture/belt"
	"github.com/assay-vision/assay/internal/teach"
)

const (
	maxMarkedFrames = 10
	// smallPartPx is the side of a usual part in a small frame. The detector finds parts of 30 px as well as larger ones,
	// and each further pixel costs the agent time.
	smallPartPx = 40
	minPartPx   = 4
)

// markedFrame is a frame in which a person has given every part a box, in px of the frame.
type markedFrame struct {
	Frame int              `json:"frame"`
	Parts []inspection.Box `json:"parts"`
}

// attempt is a detector that was taught from one set of marks, together with what it has found in the video.
type attempt struct {
	key      string // key identifies the product, the box and the marks.
	detector inspection.ModelRef
	by       string
	// found has the parts in each frame that has been searched, by the frame's number.
	found map[int][]inspection.Candidate
}

// withinBox clips the marks to the belt's box, and drops those that have no area there.
func withinBox(marked []markedFrame, box inspection.Box) (clipped []markedFrame) {
	for _, m := range marked {
		inside := markedFrame{Frame: m.Frame}
		for _, p := range m.Parts {
			p = inspection.Box{
				X1: max(p.X1, box.X1),
				Y1: max(p.Y1, box.Y1),
				X2: min(p.X2, box.X2),
				Y2: min(p.Y2, box.Y2),
			}
			if p.W() >= 1 && p.H() >= 1 {
				inside.Parts = append(inside.Parts, p)
			}
		}
		clipped = append(clipped, inside)
	}
	return clipped
}

// setSizes gives a belt the sizes of a usual part and of its small frames. The marks must lie within the belt's box.
func setSizes(b *inspection.Belt, marked []markedFrame) error {
	var all, whole []inspection.Box
	for _, m := range marked {
		all = append(all, m.Parts...)
	}
	for _, p := range all {
		if isWhole(b, p) {
			whole = append(whole, p)
		}
	}
	if len(whole) == 0 {
		return explained(inspection.ErrInvalid, inspection.Problemf("BELT_NO_WHOLE_PART",
			"no marked part lies wholly within the belt's box: mark every part in a frame that shows some whole ones"))
	}
	width, height := sides(whole)
	b.PartSize = inspection.Size{Width: round(vision.Median(width)), Height: round(vision.Median(height))}
	if min(b.PartSize.Width, b.PartSize.Height) < minPartPx {
		return fmt.Errorf("%w: the marked parts have only %s: give boxes in px of the video's frames",
			inspection.ErrInvalid, b.PartSize)
	}
	b.SmallSize = recipe.ShrunkSize(b.Box, smallPartPx/math.Sqrt(float64(b.PartSize.Width*b.PartSize.Height)))
	return nil
}

// isWhole reports whether a part's box keeps clear of the border of the belt's box.
func isWhole(b *inspection.Belt, part inspection.Box) bool {
	const clearance = 2 // px
	inner := inspection.BoxOf(b.Box.Inset(clearance))
	return part.X1 >= inner.X1 && part.Y1 >= inner.Y1 && part.X2 <= inner.X2 && part.Y2 <= inner.Y2
}

func sides(boxes []inspection.Box) (widths, heights []float64) {
	for _, b := range boxes {
		widths = append(widths, b.W())
		heights = append(heights, b.H())
	}
	return widths, heights
}

func round(x float64) int { return int(math.Round(x)) }

// quantile returns the value below which the given share of the values lies, or 0 if there is none.
func quantile(values []float64, share float64) float64 {
	if len(values) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(values))[round(share*float64(len(values)-1))]
}

// eachSmallFrame calls use with the small frame of each frame that is wanted, in the order of the video.
func (v *video) eachSmallFrame(
	ctx context.Context,
	b *inspection.Belt,
	isWanted func(frame int) bool,
	use func(frame int, small inspection.Image) error,
) error {
	source, err := v.frames()
	if err != nil {
		return err
	}
	defer source.Close()
	shrinkAndUse := func() error {
		picture, err := belt.Decode(source.image)
		if err != nil {
			return err
		}
		small, err := picture.Small(b)
		if err != nil {
			return err
		}
		return use(source.number, small)
	}
	for {
		acq, err := source.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && isWanted(source.number) {
			err = shrinkAndUse()
		}
		if acq.Frame.Image.Data.Release(); err != nil {
			return err
		}
	}
}

// teachDetector makes v.attempt a detector that has learned the marks, unless it is one already.
func (s *Service) teachDetector(ctx context.Context, v *video, p *proposal) error {
	key := fmt.Sprint(p.product, p.belt.Box, p.marked)
	if v.attempt != nil && v.attempt.key == key {
		return nil
	}
	at := func(frame int) int {
		return slices.IndexFunc(p.marked, func(m markedFrame) bool { return m.Frame == frame })
	}
	var images []teach.MarkedImage
	err := v.eachSmallFrame(ctx, &p.belt, func(frame int) bool { return at(frame) >= 0 },
		func(frame int, small inspection.Image) error {
			im := teach.MarkedImage{Name: fmt.Sprintf("frame-%d", frame), Image: small}
			for _, part := range p.marked[at(frame)].Parts {
				im.Parts.Boxes = append(im.Parts.Boxes, inspection.PartBox{Box: toSmall(&p.belt, part), Class: "part"})
			}
			images = append(images, im)
			return im.Parts.Validate()
		})
	if err != nil {
		return err
	}
	detector, err := s.deps.Learner.TeachBeltDetector(ctx, p.product, p.by, images)
	if err != nil {
		return err
	}
	s.removeAttempt(ctx, v)
	v.attempt = &attempt{key: key, detector: detector, by: p.by, found: map[int][]inspection.Candidate{}}
	return nil
}

// toSmall is the inverse of belt.ToFrame.
func toSmall(b *inspection.Belt, box inspection.Box) inspection.Box {
	x := func(at float64) float64 {
		return (at - float64(b.Box.Min.X)) * float64(b.SmallSize.Width) / float64(b.Box.Dx())
	}
	y := func(at float64) float64 {
		return (at - float64(b.Box.Min.Y)) * float64(b.SmallSize.Height) / float64(b.Box.Dy())
	}
	return inspection.Box{X1: x(box.X1), Y1: y(box.Y1), X2: x(box.X2), Y2: y(box.Y2)}
}

// loadDetector loads a belt's detector beside the running lines. The caller must call unload once.
func (s *Service) loadDetector(ctx context.Context, b inspection.Belt) (find belt.Find, unload func(), _ error) {
	r := b.Finder("belt " + b.Detector.Name) // No recipe has this name, so the engine keeps the metrics apart.
	r.Belt = &b
	r.Digest = recipe.BeltYAML(&b)
	r.ReportAt = 1 // This recipe only holds the belt, so it must suit a detector with any lowest score.
	model, err := s.deps.Engine.Prepare(ctx, r)
	if err != nil {
		return nil, nil, err
	}
	find = func(ctx context.Context, small inspection.Image) (inspection.BeltSighting, error) {
		frame := inspection.Frame{Image: small, Simulated: true}
		return s.deps.Engine.FindParts(ctx,
			inspection.Job{Frame: frame, Recipe: r, Model: model, Priority: inspection.PriorityBulk})
	}
	return find, func() { s.deps.Engine.Release(r, model) }, nil
}

// search returns the parts in one of the video's frames. It runs the detector only once for each frame.
func (a *attempt) search(
	ctx context.Context,
	find belt.Find,
	frame int,
	small inspection.Image,
) ([]inspection.Candidate, error) {
	if parts, isKnown := a.found[frame]; isKnown {
		return parts, nil
	}
	seen, err := find(ctx, small)
	if err == nil {
		a.found[frame] = seen.Parts
	}
	return seen.Parts, err
}

// replay follows the parts through the video, and tells `each` the source, which knows the frame of the step.
func (v *video) replay(
	ctx context.Context,
	b *inspection.Belt,
	find belt.Find,
	each func(*numberedSource, belt.Step) error,
) error {
	source, err := v.frames()
	if err != nil {
		return err
	}
	defer source.Close()
	cached := func(ctx context.Context, small inspection.Image) (inspection.BeltSighting, error) {
		parts, err := v.attempt.search(ctx, find, source.number, small)
		return inspection.BeltSighting{Parts: parts}, err
	}
	return belt.Replay(ctx, source, b, cached, func(step belt.Step) error { return each(source, step) })
}
