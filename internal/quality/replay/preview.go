package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/store"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// reducedGroup is the frames that were reduced in one way.
type reducedGroup struct {
	frames  int64
	example inspection.ResultID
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
		return []store.Column{{"count(*)", &g.frames}, {"max(r.id)", &g.example}}
	}, from, args...))
}

// countReduced tries the draft on one frame of each group, so that the engine alone knows which pixels a recipe needs.
func (s *Service) countReduced(ctx context.Context, req Request, sum *assayv1.PreviewReplayResponse) error {
	groups, err := s.deps.Store.reducedGroups(ctx, req.Recipe(), *req.Filter)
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
		result, err := s.deps.Store.Get(ctx, g.example)
		if err != nil {
			return err
		}
		image, err := s.deps.ResultImage(ctx, g.example)
		if err != nil { // their node is away
			sum.Unjudged += int32(g.frames)
			continue
		}
		_, err = s.inspect(ctx, draft, new(imageOfResult(result, Side{})), image)
		image.Data.Release()
		if errors.Is(err, inspection.ErrReduced) {
			sum.Unjudged += int32(g.frames)
		} else if err != nil {
			return err
		}
	}
	return nil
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
			err = cmp.Or(err, s.replays.countReduced(ctx, req, sum))
		}
		return sum, err
	})
}
