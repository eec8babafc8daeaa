package draftservice

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// checkRecipe returns an error unless the plant has a revision of the named recipe.
func (s handlers) checkRecipe(name string) error {
	if name == "" {
		return fmt.Errorf("%w: name is empty: name a recipe", inspection.ErrInvalid)
	}
	_, err := s.Catalog.RecipeHistory(name)
	return err
}

func (s handlers) ListReleases(
	ctx context.Context,
	r *assayv1.ListReleasesRequest,
) (*assayv1.ListReleasesResponse, error) {
	if err := s.checkRecipe(r.GetName()); err != nil {
		return nil, err
	}
	all, err := s.drafts.Releases(ctx, r.GetName())
	resp := &assayv1.ListReleasesResponse{}
	for _, one := range slices.Backward(all) {
		resp.Releases = append(resp.Releases, &assayv1.Release{
			Number:            proto.FromInt(one.Number),
			Revision:          proto.FromInt(one.Recipe.Number),
			Models:            proto.MapSlice(one.Models, proto.FromModelRef),
			ChecksChanged:     one.ChecksChanged,
			ThresholdsChanged: one.ThresholdsChanged,
			ModelChanged:      one.ModelChanged,
			Rollback:          one.Change.Rollback,
			Retired:           recipe.IsRetirement(one.Recipe),
			Author:            one.Change.Author,
			Reason:            one.Change.Reason,
			Time:              proto.FromTime(one.Change.At),
		})
	}
	return resp, err
}

func (s handlers) RestoreRelease(
	ctx context.Context,
	r *assayv1.RestoreReleaseRequest,
) (*assayv1.ReleaseDraftResponse, error) {
	a := draft.ReleaseRequest{By: api.AuthorName(ctx, r.GetBy()), Reason: r.GetReason(), Override: r.GetOverride()}
	if err := cmp.Or(api.ValidateAuthor(a.By, a.Reason), s.checkRecipe(r.GetName())); err != nil {
		return nil, err
	}
	return s.release(ctx, &a, func(ctx context.Context) ([]inspection.ConfigRevision, error) {
		return s.drafts.RestoreRelease(ctx, r.GetName(), int(r.GetTo()), int(r.GetBase()), a)
	})
}
