package plant

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// releaseStaleDraft saves a draft, and lets a colleague release another change and roll it back. The draft must be
// refused after both steps, because its author has seen neither. The oracle goes on checking each part against the
// revision that should be active.
func (c *cell) releaseStaleDraft(op operation) {
	r := c.stations[op.station].recipe
	var base int32
	saved := command(c, operation{node: op.node}, func(ctx context.Context, n *node) (*assayv1.Draft, error) {
		drafts := assayv1.NewDraftServiceClient(n.conn)
		list, err := drafts.ListReleases(ctx, &assayv1.ListReleasesRequest{Name: r.name})
		if err != nil {
			return nil, err
		}
		stream, err := drafts.SaveDraft(ctx)
		if err != nil {
			return nil, err
		}
		base = list.GetReleases()[0].GetRevision()
		change := c.recipeRequest(r, revision{isStrict: r.active.isStrict, view: r.active.view + 1, edit: 1})
		change.Base = base
		// CloseAndRecv below reports any error.
		_ = stream.Send(&assayv1.SaveDraftRequest{Recipes: []*assayv1.ApplyRecipeRequest{change}, By: engineer})
		response, err := stream.CloseAndRecv()
		return response.GetDraft(), err
	})
	if saved == nil {
		return
	}
	release := func(ctx context.Context, n *node) (*assayv1.ReleaseDraftResponse, error) {
		request := &assayv1.ReleaseDraftRequest{Id: saved.GetId(), By: engineer, Reason: reason, Override: true}
		response, err := assayv1.NewDraftServiceClient(n.conn).ReleaseDraft(ctx, request)
		if status.Code(err) == codes.Aborted {
			return nil, status.Error(codes.FailedPrecondition, "the draft is stale")
		}
		return response, err
	}
	known := max(r.number, base)
	for _, change := range []func(operation){c.changeLimit, c.rollBack} {
		if change(op); r.number > known && command(c, op, release) != nil {
			c.fail("a stale draft is refused", "draft %s is based on revision %d, and was released after revision %d",
				saved.GetId(), base, r.number)
		}
	}
}
