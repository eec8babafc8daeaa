package collection

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/teach/firstrecipe"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type (
	proposeRequest  = assayv1.ProposeRecipeRequest
	proposeResponse = assayv1.ProposeRecipeResponse
)

func (s handlers) ProposeRecipe(ctx context.Context, r *proposeRequest) (*proposeResponse, error) {
	return s.proposeRecipe(ctx, r, nil)
}

// handleProposeRecipe is ProposeRecipe over HTTP, where the good images may come as the files of a form.
func (s handlers) handleProposeRecipe(h *http.Request, r *proposeRequest, f api.FormFiles) (*proposeResponse, error) {
	r.Recipe = h.PathValue("recipe")
	return s.proposeRecipe(h.Context(), r, f.Images)
}

func (s handlers) proposeRecipe(
	ctx context.Context,
	r *proposeRequest,
	files []formats.File,
) (*proposeResponse, error) {
	req, err := s.deps.toChoices(r)
	if err != nil {
		return nil, err
	}
	return api.AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (*proposeResponse, error) {
		if err := s.addFiles(ctx, &req, r, files); err != nil {
			return nil, err
		}
		if err := s.addItems(ctx, &req, r); err != nil {
			return nil, err
		}
		out, err := firstrecipe.Propose(ctx, req)
		return &proposeResponse{Yaml: out.YAML, Refusal: out.Refusal, Questions: out.Questions}, err
	})
}

// toChoices converts everything in a request but its images.
func (d Deps) toChoices(r *proposeRequest) (firstrecipe.Request, error) {
	model, version, _ := strings.Cut(r.GetModel(), "@")
	req := firstrecipe.Request{
		Name:        r.GetRecipe(),
		Card:        r.GetCard(),
		Region:      proto.MapSlice(r.GetRegion(), proto.ToPoint),
		Each:        r.GetEach(),
		Model:       model,
		Threshold:   r.GetThreshold(),
		PxPerMM:     r.GetPxPerMm(),
		Budget:      r.GetCycleTime().AsDuration(),
		HasTemplate: r.GetTemplate(),

		UnseenMarginPx: r.UnseenMarginPx,
	}
	for _, class := range r.GetClasses() {
		req.Classes = append(req.Classes, inspection.SortClass{Name: class.GetName(), Pass: class.GetPass()})
	}
	req.Objects = append(req.Objects, proto.MapSlice(r.GetObjects(), func(m *assayv1.SeenObject) inspection.Object {
		return inspection.Object{Box: proto.ToBox(m.GetBox()), Outline: proto.MapSlice(m.GetOutline(), proto.ToPoint)}
	}))
	switch {
	case req.Name == "":
		return req, fmt.Errorf("%w: the product has no name: give it in the field recipe", inspection.ErrInvalid)
	case !(req.Threshold >= 0 && req.Threshold <= 1 && req.PxPerMM >= 0 && req.Budget >= 0 && r.GetUnseenMarginPx() >= 0):
		return req, fmt.Errorf("%w: a number is out of range: give a threshold from 0 to 1, "+
			"and no negative px_per_mm, cycle_time or unseen_margin_px", inspection.ErrInvalid)
	case req.Card == firstrecipe.Print:
		req.Model = r.GetModel()
	case model != "":
		m, err := d.Models.Get(model, version)
		if err != nil {
			return req, err
		}
		req.ScoreFloor = m.Manifest.Output.ScoreFloor
	}
	return req, inspection.ValidName("recipe", req.Name)
}

// addFiles measures the uploaded images, and lets the card's tool make its proposal from the first of them.
func (s handlers) addFiles(
	ctx context.Context,
	req *firstrecipe.Request,
	r *proposeRequest,
	files []formats.File,
) error {
	scale := 0 // All images are measured at the scale of the first.
	for i, file := range files {
		im, err := file.Image()
		if err != nil {
			return fmt.Errorf("%s: %w", file.Name, err)
		}
		facts, err := s.deps.Trials.Measure(ctx, im, scale, s.imageLimits())
		if err != nil {
			return fmt.Errorf("%s: %w", file.Name, err)
		}
		scale = facts.SharpnessScale
		req.Good = append(req.Good, facts)
		req.Sizes = append(req.Sizes, inspection.Size{Width: facts.Width, Height: facts.Height})
		if i == 0 {
			req.Ask = s.asker(r, im)
		}
	}
	req.Good = withoutUnlit(req.Good)
	return nil
}

func (s handlers) imageLimits() imaging.Limits { return imaging.Limits{MaxPixels: int(s.MaxPixels)} }

// withoutUnlit removes the images that are nearly black beside the brightest. The samples of an imported model may
// include one with a failed lamp, which must not switch the limits off.
func withoutUnlit(all []inspection.ImageFacts) []inspection.ImageFacts {
	brightest := 0.0
	for _, f := range all {
		brightest = max(brightest, f.Mean)
	}
	return slices.DeleteFunc(all, func(f inspection.ImageFacts) bool { return f.Mean < leastLightFactor*brightest })
}

func (s handlers) asker(r *proposeRequest, im inspection.Image) firstrecipe.Asker {
	return func(ctx context.Context, text string) (*assayv1.RegionSketch, error) {
		return s.deps.Trials.Propose(ctx, text, im, r.GetOptics(), r.GetAnswers())
	}
}

// addItems adds the sizes and the boxes of parts of the collection's images that a request names.
func (s handlers) addItems(ctx context.Context, req *firstrecipe.Request, r *proposeRequest) error {
	var whole []inspection.Box
	for _, id := range r.GetItems() {
		it, err := s.deps.Sets.Item(ctx, req.Name, id)
		var im inspection.Image
		if err == nil {
			im, err = s.deps.Sets.Image(ctx, it.Image)
		}
		if err != nil {
			return fmt.Errorf("image %.80q of collection %s: %w", id, req.Name, err)
		}
		h, err := imaging.ReadHeader(im, s.imageLimits())
		if err != nil {
			return fmt.Errorf("%s: %w", it.Name(), err)
		}
		size := inspection.Size{Width: h.Width, Height: h.Height}
		req.Sizes = append(req.Sizes, size)
		if req.Ask == nil {
			req.Ask = s.asker(r, im)
		}
		var objects []inspection.Object
		for _, part := range cmp.Or(it.PartLabels, &inspection.PartLabels{}).Boxes {
			objects = append(objects, inspection.Object{Box: part.Box})
			if part.Box.IsWholeIn(size) {
				whole = append(whole, part.Box)
			}
		}
		req.Objects = append(req.Objects, objects)
	}
	req.HaveOneSize = inspection.HaveOneSize(whole)
	return nil
}
