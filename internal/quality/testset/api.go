package testset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Feature returns the test set API and a background worker. The worker copies images into the test sets, and deletes
// copies that are no longer needed.
func (s *Service) Feature(log *slog.Logger) api.Feature {
	return api.Feature{Mount: s.mount, Run: func(ctx context.Context) { s.keepImages(ctx, log) }}
}

func (s *Service) mount(host *api.Host) {
	h := handlers{Host: host, sets: s}
	assayv1.RegisterTestSetServiceServer(h.GRPC, h)
	h.HTTP.HandleFunc("GET /v1/testsets/{name}/items/{id}/image", h.handleImage)
	h.Viewer.RegisterRoutes(h.HTTP, "GET /v1/testsets/{name}/items/{id}", h.itemSource)
	h.Viewer.RegisterPNG(h.HTTP, "GET /v1/testsets/{name}/items/{id}", h.itemSource)
	addFiles := httpjson.Answer(h.Errors, h.handleAddFiles)
	h.HTTP.Handle("POST /v1/testsets/{name}/files", httpjson.LongRunning(h.Errors, addFiles))
}

type handlers struct {
	assayv1.UnsafeTestSetServiceServer
	*api.Host
	sets *Service
}

// maxTestItems is the maximum number of result or item IDs in one request.
const maxTestItems = 10_000

func (s handlers) ListTestSets(
	ctx context.Context,
	r *assayv1.ListTestSetsRequest,
) (*assayv1.ListTestSetsResponse, error) {
	sets, err := s.sets.List(ctx, r.GetRecipe(), access.Caller(ctx).Lines)
	resp := &assayv1.ListTestSetsResponse{}
	for _, set := range sets {
		resp.Sets = append(resp.Sets, fromTestSet(set))
	}
	return resp, err
}

func (s handlers) GetTestSet(
	ctx context.Context,
	r *assayv1.GetTestSetRequest,
) (*assayv1.GetTestSetResponse, error) {
	size, skip, err := api.ParsePage(r)
	kind := inspection.TestKind(r.GetKind())
	if kind != "" && !slices.Contains(inspection.TestKinds(), kind) {
		err = fmt.Errorf("%w: kind %.40q: use one of %v", inspection.ErrInvalid, kind, inspection.TestKinds())
	}
	if err = errors.Join(err, inspection.ValidName("name", r.GetName())); err != nil {
		return nil, err
	}
	set, items, err := s.sets.Get(ctx, r.GetName(), access.Caller(ctx).Lines)
	if err == nil && len(items) == 0 {
		err = s.checkRecipeOrDraft(ctx, set.Name)
	}
	if err != nil {
		return nil, err
	}
	items = slices.DeleteFunc(items, func(it inspection.TestItem) bool {
		return kind != "" && it.Kind != kind || r.GetMissing() && it.Image.State == inspection.ImageKept
	})
	items = items[min(skip, uint64(len(items))):]
	resp := &assayv1.GetTestSetResponse{Set: fromTestSet(set)}
	for _, it := range items[:min(size, len(items))] {
		resp.Items = append(resp.Items, FromItem(it))
	}
	if len(items) > size {
		resp.NextPageToken = api.PageToken(skip + uint64(len(resp.Items)))
	}
	return resp, nil
}

// checkRecipe returns an error unless the test set's name refers to an existing recipe. Otherwise a typo would create a
// set that is never used to test a change.
func (s handlers) checkRecipe(set string) error {
	name := inspection.TestSetRecipe(set)
	if slices.ContainsFunc(s.Catalog.Recipes(), func(r inspection.RecipeStatus) bool { return r.Recipe.Name == name }) {
		return nil
	}
	return fmt.Errorf("recipe %q: %w: a test set is named RECIPE or RECIPE:LABEL", name, inspection.ErrNotFound)
}

// checkRecipeOrDraft is like checkRecipe, but also accepts a new recipe that is unfinished, or whose first draft is not
// released yet.
func (s handlers) checkRecipeOrDraft(ctx context.Context, set string) error {
	unknown := s.checkRecipe(set)
	if unknown == nil {
		return nil
	}
	if begun, err := s.sets.store.HasUnfinishedProduct(ctx, inspection.TestSetRecipe(set)); begun || err != nil {
		return err
	}
	open, err := store.ReadAll(ctx, s.sets.store.DB().Queries, store.SelectDrafts("WHERE state = 'open'"))
	for _, d := range open {
		for _, r := range d.Recipes {
			if r.Name == inspection.TestSetRecipe(set) {
				return nil
			}
		}
	}
	return cmp.Or(err, unknown)
}

// testSetRequest is a request that changes a set.
type testSetRequest interface {
	GetName() string
	GetBy() string
	GetReason() string
}

func testSetChange(ctx context.Context, r testSetRequest, items int) (Change, error) {
	c := Change{Set: r.GetName(), By: api.AuthorName(ctx, r.GetBy()), Reason: r.GetReason()}
	if items > maxTestItems {
		return c, fmt.Errorf("%w: %d ids: give at most %d", inspection.ErrInvalid, items, maxTestItems)
	}
	return c, errors.Join(inspection.ValidName("name", c.Set), api.ValidateAuthor(c.By, c.Reason))
}

func (s handlers) AddTestResults(
	ctx context.Context,
	r *assayv1.AddTestResultsRequest,
) (*assayv1.AddTestResultsResponse, error) {
	c, err := testSetChange(ctx, r, len(r.GetResults()))
	q, errFilter := proto.ToFilter(r.GetFilter())
	q.CleanNames()
	if err = errors.Join(err, errFilter, api.ValidateQuery(q), s.checkRecipe(c.Set)); err != nil {
		return nil, err
	}
	if (len(r.GetResults()) == 0) == (r.GetFilter() == nil) {
		return nil, fmt.Errorf("%w: give either results or filter", inspection.ErrInvalid)
	}
	var ids []inspection.ResultID
	for _, id := range r.GetResults() {
		if err := api.ValidateID(inspection.ResultID(id)); err != nil {
			return nil, err
		}
		ids = append(ids, inspection.ResultID(id))
	}
	added, err := api.AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (Addition, error) {
		if ids != nil {
			return s.sets.AddResults(ctx, c, ids)
		}
		return s.sets.AddMatching(ctx, c, q)
	})
	return &assayv1.AddTestResultsResponse{Addition: fromTestSetAddition(added)}, err
}

func (s handlers) RemoveTestItems(
	ctx context.Context,
	r *assayv1.RemoveTestItemsRequest,
) (*assayv1.RemoveTestItemsResponse, error) {
	c, err := testSetChange(ctx, r, len(r.GetItems()))
	for _, id := range r.GetItems() {
		if err == nil {
			err = api.ValidateID(inspection.ResultID(id))
		}
	}
	if err != nil {
		return nil, err
	}
	n, err := s.sets.Remove(ctx, c, r.GetItems())
	return &assayv1.RemoveTestItemsResponse{Removed: int32(n)}, err
}

func (s handlers) UpdateTestItems(
	ctx context.Context,
	r *assayv1.UpdateTestItemsRequest,
) (*assayv1.UpdateTestItemsResponse, error) {
	c, err := testSetChange(ctx, r, len(r.GetItems()))
	for _, id := range r.GetItems() {
		err = cmp.Or(err, api.ValidateID(inspection.ResultID(id)))
	}
	if err != nil {
		return nil, err
	}
	rules, err := s.rulesFor(r)
	if err != nil {
		return nil, err
	}
	done, err := s.sets.Update(ctx, c, r.GetItems(), Update{
		Truth:    inspection.Truth(proto.EnumName(r.GetTruth())),
		Use:      inspection.ImageUse(proto.EnumName(r.GetUse())),
		SetBoxes: r.GetSetBoxes(),
		Classes:  toClassNumbers(r.GetClasses()),
		Recipe:   rules,
		InBulk:   r.GetInBulk(),
		Objects:  proto.MapSlice(r.GetObjectClasses(), toObjectClass),
		Boxes:    proto.MapSlice(r.GetBoxes(), proto.ToBox),

		PartLabels:      toPartLabels(r.GetPartLabels()),
		ClearPartLabels: r.GetClearPartLabels(),
		Revisions:       r.GetRevisions(),
	})
	return &assayv1.UpdateTestItemsResponse{
		Updated:   int32(done.Changed),
		LeftOut:   done.LeftOut,
		NotPassed: done.NotPassed,
		Revisions: done.Revisions,
	}, err
}

// rulesFor returns the recipe that defines the classes of a request. It may be nil if the request gives no class.
func (s handlers) rulesFor(r *assayv1.UpdateTestItemsRequest) (rules *inspection.Recipe, err error) {
	name := inspection.TestSetRecipe(r.GetName())
	if r.GetYaml() != "" {
		rules, err = recipe.ParseRules("the recipe", []byte(r.GetYaml()))
	} else {
		for _, active := range s.Catalog.Recipes() {
			if active.Recipe.Name == name {
				rules = active.Recipe
			}
		}
	}
	if err == nil && len(r.GetClasses())+len(r.GetObjectClasses()) > 0 && (rules == nil || rules.Name != name) {
		err = fmt.Errorf("%w: the classes of recipe %s are unknown: give its text in yaml", inspection.ErrInvalid, name)
	}
	return rules, err
}

func (s handlers) RemoveTestSet(
	ctx context.Context,
	r *assayv1.RemoveTestSetRequest,
) (*assayv1.RemoveTestSetResponse, error) {
	c, err := testSetChange(ctx, r, 0)
	if err != nil {
		return nil, err
	}
	n, err := s.sets.Delete(ctx, c)
	return &assayv1.RemoveTestSetResponse{Removed: int32(n)}, err
}

// itemWithImage returns the test item that a request's URL names. It fails if the caller may not see the item, or if
// the item's image is not stored.
func (s handlers) itemWithImage(r *http.Request) (it inspection.TestItem, err error) {
	set := r.PathValue("name")
	id := r.PathValue("id")
	if err := errors.Join(inspection.ValidName("name", set), api.ValidateID(inspection.ResultID(id))); err != nil {
		return it, err
	}
	switch it, err = s.sets.Item(r.Context(), set, id); {
	case err != nil:
	case !it.VisibleTo(access.Caller(r.Context()).Lines):
		err = inspection.ErrOtherLine
	case it.Image.State == inspection.ImageLost:
		err = apierror.ErrImageDiscarded
	case it.Image.State != inspection.ImageKept:
		err = fmt.Errorf("%w: its image is not copied yet: try again", inspection.ErrNotReady)
	}
	if err != nil {
		return it, fmt.Errorf("item %s of test set %s: %w", id, set, err)
	}
	return it, nil
}

func (s handlers) itemSource(r *http.Request) (api.ImageSource, error) {
	it, err := s.itemWithImage(r)
	return api.ImageSource{
		Key:  "test item " + it.ID + it.Image.SHA256,
		Open: func(ctx context.Context) (inspection.Image, error) { return s.sets.Image(ctx, it.Image) },
	}, err
}

// handleImage serves a test item's image in its original format.
func (s handlers) handleImage(w http.ResponseWriter, r *http.Request) {
	it, err := s.itemWithImage(r)
	var im inspection.Image
	if err == nil {
		im, err = s.sets.Image(r.Context(), it.Image)
	}
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	s.ServeImage(w, r, it.ID, it.Image, im.Data.Bytes())
}
