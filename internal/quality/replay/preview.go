package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/store"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// reducedGroup counts frames whose images were all reduced in the same way to save storage. example is one of these
// frames.
type reducedGroup struct {
	frames  int64
	example ReplayImage
}

func (s SQLStore) reducedGroups(ctx context.Context, recipe string, q inspection.Query) ([]reducedGroup, error) {
	from := "results r JOIN judgements j ON j.n = " + store.FirstJudgement("r.n") +
		" WHERE r.recipe = $1 AND r.image_format = 'reduced' AND r.image_state = 'kept'"
	args := []any{recipe}
	limit := func(term string, value any, isSet bool) {
		if isSet {
			args = append(args, value)
			from += fmt.Sprintf(" AND r.%s $%d", term, len(args))
		}
	}
	limit("line =", q.Line, q.Line != "")
	limit("station =", q.Station, q.Station != "")
	limit("lot =", q.Lot, q.Lot != "")
	limit("received >=", q.From.UnixMicro(), !q.From.IsZero())
	limit("received <", q.To.UnixMicro(), !q.To.IsZero())
	from += " GROUP BY j.recipe_digest, j.model_digest, r.view, r.reference, r.image_node"
	return store.ReadAll(ctx, s.DB().Queries, store.SelectRows(func(g *reducedGroup) []store.Column {
		return []store.Column{{"count(*)", &g.frames}, {"max(r.id)", &g.example.Result}}
	}, from, args...))
}

func (s *Service) reducedFrames(ctx context.Context, req Request) ([]reducedGroup, error) {
	groups, err := s.deps.Store.reducedGroups(ctx, req.Recipe(), *req.Filter)
	for i, g := range groups {
		result, err := s.deps.Store.Get(ctx, g.example.Result)
		if err != nil {
			return nil, err
		}
		groups[i].example = imageOfResult(result, Side{})
	}
	return groups, err
}

// reducedItems returns the test images that are stored only in reduced form. It groups them by the recipe, model, view
// and template with which they were inspected. An image whose result has been deleted lacks these details, so it forms
// a group of its own.
func (s *Service) reducedItems(ctx context.Context, req Request) ([]reducedGroup, error) {
	if inspection.TestSetRecipe(req.TestSet) != req.Recipe() {
		return nil, nil
	}
	_, items, err := s.deps.TestSets.Items(ctx, req.TestSet)
	groups := map[[4]string]reducedGroup{}
	for _, it := range items {
		if it.Image.Format != inspection.FormatReduced || it.Image.State == inspection.ImageLost {
			continue
		}
		key := [4]string{it.ID}
		if result, err := s.deps.Store.Get(ctx, it.Result); err == nil {
			j := result.Primary()
			key = [4]string{j.Recipe.Digest, j.Model.Digest, it.Frame.View, it.Frame.Reference}
		}
		groups[key] = reducedGroup{frames: groups[key].frames + 1, example: ImageOfItem(it)}
	}
	return slices.Collect(maps.Values(groups)), err
}

// countReduced adds the number of reduced images to sum.Reduced. A reduced image keeps only the pixels that were
// originally inspected, which may not be enough for the draft recipe. So countReduced tries the draft on one image from
// each group of similar images, and adds the unusable groups to sum.Unjudged. Trying avoids duplicating the engine's
// rules here.
func (s *Service) countReduced(ctx context.Context, req Request, sum *assayv1.PreviewReplayResponse) error {
	list := s.reducedFrames
	if req.TestSet != "" {
		list = s.reducedItems
	}
	groups, err := list(ctx, req)
	if err != nil || len(groups) == 0 {
		return err
	}
	draft, unload, err := s.deps.Catalog.Load(ctx, req.DraftID, req.Draft.Recipe, req.Draft.Model)
	if err != nil {
		return err
	}
	defer unload()
	for _, g := range groups {
		sum.Reduced += int32(g.frames)
		image, err := s.read(ctx, &g.example, nil)
		if err != nil { // the node with these images is unreachable
			sum.Unjudged += int32(g.frames)
			continue
		}
		_, err = s.inspect(ctx, draft, &g.example, image, nil)
		image.Data.Release()
		if errors.Is(err, inspection.ErrReduced) {
			sum.Unjudged += int32(g.frames)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// JudgeableReduced returns how many of the recipe's recorded frames are kept reduced, and can be judged by req.Draft.
func (s *Service) JudgeableReduced(ctx context.Context, req Request) (int32, error) {
	req.Filter = &inspection.Query{}
	sum := &assayv1.PreviewReplayResponse{}
	err := s.countReduced(ctx, req, sum)
	return sum.GetReduced() - sum.GetUnjudged(), err
}

func (s handlers) PreviewReplay(
	ctx context.Context,
	r *assayv1.PreviewReplayRequest,
) (*assayv1.PreviewReplayResponse, error) {
	filter := cmp.Or(r.GetFilter(), &assayv1.ReplayFilter{})
	if err := validateSource(r.GetDraft(), r.GetRecipe(), filter); err != nil {
		return nil, err
	}
	return api.AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (*assayv1.PreviewReplayResponse, error) {
		requests, err := s.replays.Requests(ctx, r.GetDraft(), r.GetRecipe())
		sum := &assayv1.PreviewReplayResponse{}
		for _, req := range requests {
			req.Filter = toReplayFilter(filter)
			req.TestSet = r.GetTestSet()
			err = cmp.Or(err, s.replays.countReduced(ctx, req, sum))
		}
		return sum, err
	})
}
