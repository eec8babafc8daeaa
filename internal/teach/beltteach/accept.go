package beltteach

import (
	"context"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/capture/belt"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/testset"
)

// maxWindows is the most windows that a video adds to a collection. A model learns no more good images than these.
const maxWindows = 300

// accepted is the result of accepting a proposal.
type accepted struct {
	section string // section is the recipe's section "belt".
	items   []string
	draft   string
}

// accept stores the detector of a video's proposal with its clip, and adds the video's windows to the collection.
func (s *Service) accept(ctx context.Context, v *video, by string, addsWindows bool) (out accepted, _ error) {
	v.working.Lock()
	defer v.working.Unlock()
	p := v.proposal
	windows, short, err := v.cut(ctx)
	if err != nil {
		return out, err
	}
	if p.stored == (inspection.ModelRef{}) {
		if p.stored, err = s.storeWithClip(ctx, v, short, by); err != nil {
			return out, err
		}
	}
	b := p.belt
	b.Detector.Version = p.stored.Version
	out.section = recipe.BeltYAML(&b)
	if out.draft, err = s.amend(ctx, p.product, out.section, by); err != nil || !addsWindows || len(windows) == 0 {
		return out, err
	}
	change := testset.Change{
		Set:        p.product,
		By:         by,
		Reason:     "the windows of a belt's video",
		Use:        inspection.UseTeaching,
		Unlabelled: true,
	}
	var files []inspection.LabelledFile
	for i, window := range windows {
		read := func() (inspection.Image, error) { return window, nil }
		files = append(files, inspection.LabelledFile{Name: fmt.Sprintf("window-%03d.jpg", i+1), Read: read})
	}
	added, err := s.deps.Sets.AddFiles(ctx, change, "", "", files)
	out.items = added.Items
	return out, err
}

// cut reads the video once more, and returns the windows of its whole parts, and its clip. The caller must hold
// v.working.
func (v *video) cut(ctx context.Context) (windows []inspection.Image, _ *clip, _ error) {
	p := v.proposal
	if p == nil || len(p.parts) == 0 {
		return nil, nil, fmt.Errorf(
			"%w: no part of this video has got a record: mark the parts, and check the direction",
			inspection.ErrRefused,
		)
	}
	writer, err := newClipWriter(p)
	if err != nil {
		return nil, nil, err
	}
	defer writer.close()
	// The proposal has searched the same frames, so the detector is not needed.
	err = v.replay(ctx, &p.belt, nil, func(source *numberedSource, step belt.Step) error {
		if step.Picture == nil {
			return nil
		}
		for _, part := range step.Parts {
			if p.isCut(part) || len(windows) == maxWindows {
				continue
			}
			window, err := step.Picture.Window(&p.belt, part, step.Time)
			if err != nil {
				return err
			}
			windows = append(windows, window)
		}
		return writer.add(source.number, source.image, step.Time)
	})
	if err == nil {
		err = writer.addMarked(v.previews)
	}
	return windows, &writer.clip, err
}

// storeWithClip counts the parts of the clip as the gate will, and stores the clip with the detector.
func (s *Service) storeWithClip(
	ctx context.Context,
	v *video,
	c *clip,
	by string,
) (none inspection.ModelRef, err error) {
	if c.Parts, err = s.countParts(ctx, v.proposal.belt, c); err != nil {
		return none, err
	}
	file, err := c.encode()
	if err != nil {
		return none, err
	}
	return s.deps.Learner.AddBeltClip(ctx, v.attempt.detector, by, file)
}

// amend saves a draft that gives a product its new belt, and returns the draft's ID. It does nothing for a new product.
func (s *Service) amend(ctx context.Context, product, section, by string) (string, error) {
	active, err := s.deps.Catalog.Version(ctx, product, "")
	if errors.Is(err, inspection.ErrUnknownRecipe) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	text, err := recipe.SetBelt(active.Source.Body, section)
	if err != nil {
		return "", err
	}
	saved, err := s.deps.Catalog.Amend(ctx, active, draft.Amendment{YAML: text, By: by, Reason: "a belt from a video"})
	return saved.ID, err
}
