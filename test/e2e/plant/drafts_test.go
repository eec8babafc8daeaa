package plant

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// withStaleDraft returns the work of an action that saves a draft, makes a change, and then tries to release the draft.
func withStaleDraft(change func(*cell, operation)) func(*cell, operation) {
	return func(c *cell, op operation) { c.releaseStaleDraft(op, change) }
}

// releaseStaleDraft checks that a draft is refused after a change that its author has not seen. The oracle goes on
// checking each part against the revision that should be active.
func (c *cell) releaseStaleDraft(op operation, change func(*cell, operation)) {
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
	release := func(ctx context.Context, n *node) (*assayv1.ReleaseDraftResponse, error) {
		request := &assayv1.ReleaseDraftRequest{Id: saved.GetId(), By: engineer, Reason: reason, Override: true}
		response, err := assayv1.NewDraftServiceClient(n.conn).ReleaseDraft(ctx, request)
		if status.Code(err) == codes.Aborted {
			return nil, status.Error(codes.FailedPrecondition, "the draft is stale")
		}
		return response, err
	}
	known := max(r.number, base)
	if change(c, op); saved != nil && r.number > known && command(c, op, release) != nil {
		c.fail("a stale draft is refused", "draft %s is based on revision %d, and was released after revision %d",
			saved.GetId(), base, r.number)
	}
}
