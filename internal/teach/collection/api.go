package collection

import (
	"cmp"
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Feature returns the API for teaching and testing a product on its collection.
func Feature(deps Deps) api.Feature {
	return api.Feature{Mount: func(host *api.Host) {
		h := handlers{Host: host, deps: deps}
		assayv1.RegisterCollectionServiceServer(h.GRPC, h)
		teach := api.WithForm(h.Errors, 0, h.handleTeach)
		h.HTTP.Handle("POST /v1/collections/{recipe}/teach", httpjson.LongRunning(h.Errors, teach))
		propose := api.WithForm(h.Errors, h.MaxImageBytes, h.handleProposeRecipe)
		h.HTTP.Handle("POST /v1/collections/{recipe}/first-recipe", httpjson.LongRunning(h.Errors, propose))
	}}
}

type handlers struct {
	assayv1.UnsafeCollectionServiceServer
	*api.Host
	deps Deps
}

func (s handlers) GetCollection(
	ctx context.Context,
	r *assayv1.GetCollectionRequest,
) (*assayv1.GetCollectionResponse, error) {
	size, skip, err := api.ParsePage(r)
	if err != nil {
		return nil, err
	}
	out, summary, err := s.summarize(ctx, r, s.deps.Replays.KeptScores)
	if err != nil {
		return nil, err
	}
	rest := out.images[min(skip, uint64(len(out.images))):]
	resp := &assayv1.GetCollectionResponse{Summary: summary}
	var unlabelled []inspection.TestItem
	for _, im := range rest[:min(size, len(rest))] {
		resp.Images = append(resp.Images, fromImage(im))
		if im.item.Kind == inspection.TestUndecided {
			unlabelled = append(unlabelled, im.item)
		}
	}
	notPassed, err := s.deps.Sets.NotPassed(ctx, r.GetRecipe(), unlabelled)
	if err != nil {
		return nil, err
	}
	for _, m := range resp.GetImages() {
		m.NotPassed = notPassed[m.GetItem().GetId()]
	}
	if len(rest) > size {
		resp.NextPageToken = api.PageToken(skip + uint64(size))
	}
	return resp, nil
}

func (s handlers) summarize(
	ctx context.Context,
	r request,
	scores scoreSource,
) (out result, _ *assayv1.CollectionSummary, _ error) {
	if err := inspection.ValidName("recipe", r.GetRecipe()); err != nil {
		return out, nil, err
	}
	// This is read before the images, so that a client which sees 0 also sees the last collected image.
	toCollect, err := s.deps.Sets.ToCollect(ctx, r.GetRecipe())
	if err == nil {
		out, err = s.deps.evaluate(ctx, r, scores)
	}
	if err != nil {
		return out, nil, err
	}
	summary := out.summary()
	summary.ToCollect = proto.FromInt(toCollect)
	summary.Notes = proto.MapSlice(s.deps.rejectNotes(ctx, out.version), proto.FromProblem)
	return out, summary, nil
}

// rejectNotes says what releasing v would do to the verdict FAIL.
func (d Deps) rejectNotes(ctx context.Context, v draft.Version) []inspection.Problem {
	if len(v.Draft.Models) == 0 {
		return nil
	}
	// A new product has no active version, and thus no threshold to lose.
	active, _ := d.Catalog.Version(ctx, v.Recipe.Name, "")
	return d.Learner.RejectNotes(draft.Effect{Draft: v.ResolvedRecipe, Active: active.ResolvedRecipe})
}

func (s handlers) TestCollection(
	ctx context.Context,
	r *assayv1.TestCollectionRequest,
) (*assayv1.TestCollectionResponse, error) {
	by := api.AuthorName(ctx, r.GetBy())
	if err := api.ValidateAuthor(by, ""); err != nil {
		return nil, err
	}
	_, summary, err := s.summarize(ctx, r, s.deps.scoreMore(by))
	return &assayv1.TestCollectionResponse{Summary: summary}, err
}

func (s handlers) GetCollectionScores(
	ctx context.Context,
	r *assayv1.GetCollectionScoresRequest,
) (*assayv1.GetScoresResponse, error) {
	out, err := s.deps.evaluate(ctx, r, s.deps.Replays.KeptScores)
	if err != nil {
		return nil, err
	}
	q := trace.RunQuery{Recipe: r.GetRecipe(), Limit: int(r.GetLast()), Lines: access.Caller(ctx).Lines}
	report, err := s.deps.Thresholds.ScoresWith(ctx, q, out.version.ResolvedRecipe, out.parts())
	return thresholds.FromScoreReport(report), err
}

// asEdited returns a version in the form in which package editor takes a recipe.
func asEdited(v draft.Version) draft.Request {
	change := inspection.RecipeChange{YAML: v.Source.Body, Templates: recipe.Templates(v.Recipe)}
	req := draft.Request{Recipes: []inspection.RecipeChange{change}}
	for _, m := range v.Draft.Models {
		req.Models = append(req.Models, inspection.ModelSelector{Name: m.Name, Version: m.Version})
	}
	return req
}

func (s handlers) TryCollectionImage(
	ctx context.Context,
	r *assayv1.TryCollectionImageRequest,
) (*assayv1.TryImageResponse, error) {
	v, err := s.deps.version(ctx, r)
	if err = cmp.Or(err, api.ValidateID(inspection.ResultID(r.GetId()))); err != nil {
		return nil, err
	}
	it, err := s.deps.Sets.Item(ctx, r.GetRecipe(), r.GetId())
	if err == nil {
		it.Frame.Image, err = s.deps.Sets.Image(ctx, it.Image)
	}
	if err != nil {
		return nil, fmt.Errorf("image %s: %w", r.GetId(), err)
	}
	it.Frame.Recipe = ""
	return api.AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (*assayv1.TryImageResponse, error) {
		return s.deps.Trials.Answer(ctx, &assayv1.TryImageRequest{Sketch: true}, asEdited(v), &it.Frame)
	})
}

func (s handlers) CollectImages(
	ctx context.Context,
	r *assayv1.CollectImagesRequest,
) (*assayv1.CollectImagesResponse, error) {
	c := testset.Change{Set: r.GetRecipe(), By: api.AuthorName(ctx, r.GetBy())}
	var err error
	// A new product is taught from recorded results before it has a recipe.
	if len(r.GetResults()) == 0 || !models.ValidName(c.Set) {
		_, err = s.deps.version(ctx, &assayv1.GetCollectionRequest{Recipe: c.Set})
	}
	var ids []inspection.ResultID
	for _, id := range r.GetResults() {
		err = cmp.Or(err, api.ValidateID(inspection.ResultID(id)))
		ids = append(ids, inspection.ResultID(id))
	}
	switch err = cmp.Or(err, api.ValidateAuthor(c.By, "")); {
	case err != nil:
	case len(ids) == 0:
		err = s.deps.Sets.CollectNext(ctx, c, int(r.GetNext()))
	case r.GetNext() != 0:
		err = fmt.Errorf("%w: give either next or results", inspection.ErrInvalid)
	default:
		err = s.deps.Sets.CollectResults(ctx, c, ids)
	}
	return &assayv1.CollectImagesResponse{}, err
}
