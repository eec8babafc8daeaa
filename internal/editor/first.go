package editor

import (
	"cmp"
	"context"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Measure returns the facts of an image, from which a new product gets its image limits. The scale is as in
// imaging.Worker.MeasureFile.
func (s *Service) Measure(
	ctx context.Context,
	im inspection.Image,
	scale int,
	limits imaging.Limits,
) (facts inspection.ImageFacts, _ error) {
	err := s.atLowPriority(ctx, func() error {
		worker, err := imaging.NewWorker(limits)
		if err != nil {
			return err
		}
		defer worker.Close()
		facts, err = worker.MeasureFile(im, scale)
		return err
	})
	return facts, err
}

// Propose runs a recipe with one region on the image of a good part, and returns what the region's tool proposes. The
// result has a refusal if there is no proposal. The optics and the answers are as in a TryImageRequest.
func (s *Service) Propose(
	ctx context.Context,
	text string,
	im inspection.Image,
	optics *assayv1.Optics,
	answers map[string]string,
) (*assayv1.RegionSketch, error) {
	frame := inspection.Frame{Image: im}
	edited, err := EditedDraft(api.FormFiles{}, &assayv1.EditedRecipe{Yaml: text})
	if err := cmp.Or(err, setOptics(&frame, optics)); err != nil {
		return nil, err
	}
	resp, err := s.Answer(ctx, &assayv1.TryImageRequest{Propose: true, Answers: answers}, edited, &frame)
	if err != nil {
		return nil, err
	}
	sketch := &assayv1.RegionSketch{}
	if len(resp.GetSketches()) > 0 {
		sketch = resp.GetSketches()[0]
	}
	if sketch.GetProposal() == "" {
		sketch.Refusal = cmp.Or(sketch.GetRefusal(), resp.GetJudgement().GetDetail(), "the tool proposes no settings")
	}
	return sketch, nil
}
