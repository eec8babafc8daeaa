package api

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxTestItems bounds the ids of one request.
const maxTestItems = 10_000

// TestSets keeps images with their truth. testset.Service implements it, and documents the errors.
type TestSets interface {
	List(ctx context.Context, recipe string, lines []string) ([]inspection.TestSet, error)
	Get(ctx context.Context, name string, lines []string) (inspection.TestSet, []inspection.TestItem, error)
	Item(ctx context.Context, set, id string) (inspection.TestItem, error)
	Image(ctx context.Context, info inspection.ImageInfo) (inspection.Image, error)
	AddResults(
		ctx context.Context, c inspection.TestSetChange, ids []inspection.ResultID,
	) (inspection.TestSetAddition, error)
	AddMatching(ctx context.Context, c inspection.TestSetChange, q inspection.Query) (inspection.TestSetAddition, error)
	AddFiles(
		ctx context.Context, c inspection.TestSetChange, view, reference string, files []inspection.LabelledFile,
	) (inspection.TestSetAddition, error)
	Remove(ctx context.Context, c inspection.TestSetChange, ids []string) (int, error)
	Delete(ctx context.Context, c inspection.TestSetChange) (int, error)
}

// TestSetService shows and changes test sets.
type TestSetService struct {
	assayv1.UnsafeTestSetServiceServer
	Sets          TestSets
	Catalog       RecipeLister
	MaxImageBytes int64 // of an uploaded image
	MaxPixels     int64 // of an uploaded image, and of one that a browser is given to decode
	Viewer        *Viewer
	Drain         *transport.Drain
	Errors        *apierror.Reporter
}

// Register adds the service, and the routes that are written by hand.
func (s *TestSetService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterTestSetServiceServer(server, s)
	mux.HandleFunc("GET /v1/testsets/{name}/items/{id}/image", s.handleImage)
	s.Viewer.registerRoutes(mux, "GET /v1/testsets/{name}/items/{id}", s.itemSource)
	mux.Handle(
		"POST /v1/testsets/{name}/files",
		httpjson.LongRunning(s.Errors, httpjson.Answer(s.Errors, s.handleAddFiles)),
	)
}

// ListTestSets implements assayv1.TestSetServiceServer.
func (s *TestSetService) ListTestSets(
	ctx context.Context,
	r *assayv1.ListTestSetsRequest,
) (*assayv1.ListTestSetsResponse, error) {
	sets, err := s.Sets.List(ctx, r.GetRecipe(), access.Caller(ctx).Lines)
	resp := &assayv1.ListTestSetsResponse{}
	for _, set := range sets {
		resp.Sets = append(resp.Sets, proto.FromTestSet(set))
	}
	return resp, err
}

// GetTestSet implements assayv1.TestSetServiceServer.
func (s *TestSetService) GetTestSet(
	ctx context.Context,
	r *assayv1.GetTestSetRequest,
) (*assayv1.GetTestSetResponse, error) {
	size, skip, err := parsePage(r)
	kind := inspection.TestKind(r.GetKind())
	if kind != "" && !slices.Contains(inspection.TestKinds(), kind) {
		err = fmt.Errorf("%w: kind %.40q: use one of %v", inspection.ErrInvalid, kind, inspection.TestKinds())
	}
	if err = errors.Join(err, inspection.ValidName("name", r.GetName())); err != nil {
		return nil, err
	}
	set, items, err := s.Sets.Get(ctx, r.GetName(), access.Caller(ctx).Lines)
	if err == nil && len(items) == 0 {
		err = s.checkRecipe(set.Name)
	}
	if err != nil {
		return nil, err
	}
	items = slices.DeleteFunc(items, func(it inspection.TestItem) bool {
		return kind != "" && it.Kind != kind || r.GetMissing() && it.Image.State == inspection.ImageKept
	})
	items = items[min(skip, uint64(len(items))):]
	resp := &assayv1.GetTestSetResponse{Set: proto.FromTestSet(set)}
	for _, it := range items[:min(size, len(items))] {
		resp.Items = append(resp.Items, proto.FromTestItem(it))
	}
	if len(items) > size {
		resp.NextPageToken = pageToken(skip + uint64(len(resp.Items)))
	}
	return resp, nil
}

// checkRecipe keeps a mistyped name from becoming a set that no release is checked on.
func (s *TestSetService) checkRecipe(set string) error {
	name := inspection.TestSetRecipe(set)
	if slices.ContainsFunc(s.Catalog.Recipes(), func(r inspection.RecipeStatus) bool { return r.Recipe.Name == name }) {
		return nil
	}
	return fmt.Errorf("recipe %q: %w: a test set is named RECIPE or RECIPE:LABEL", name, inspection.ErrNotFound)
}

// testSetRequest is a request that changes a set.
type testSetRequest interface {
	GetName() string
	GetBy() string
	GetReason() string
}

func testSetChange(ctx context.Context, r testSetRequest, items int) (inspection.TestSetChange, error) {
	c := inspection.TestSetChange{Set: r.GetName(), By: authorName(ctx, r.GetBy()), Reason: r.GetReason()}
	if items > maxTestItems {
		return c, fmt.Errorf("%w: %d ids: give at most %d", inspection.ErrInvalid, items, maxTestItems)
	}
	return c, errors.Join(inspection.ValidName("name", c.Set), validateAuthor(c.By, c.Reason))
}

// AddTestResults implements assayv1.TestSetServiceServer.
func (s *TestSetService) AddTestResults(
	ctx context.Context,
	r *assayv1.AddTestResultsRequest,
) (*assayv1.AddTestResultsResponse, error) {
	c, err := testSetChange(ctx, r, len(r.GetResults()))
	q, errFilter := proto.ToFilter(r.GetFilter())
	q.CleanNames()
	if err = errors.Join(err, errFilter, validateQuery(q), s.checkRecipe(c.Set)); err != nil {
		return nil, err
	}
	if (len(r.GetResults()) == 0) == (r.GetFilter() == nil) {
		return nil, fmt.Errorf("%w: give either results or filter", inspection.ErrInvalid)
	}
	var ids []inspection.ResultID
	for _, id := range r.GetResults() {
		if err := validateID(inspection.ResultID(id)); err != nil {
			return nil, err
		}
		ids = append(ids, inspection.ResultID(id))
	}
	added, err := abortOnDrain(ctx, s.Drain, func(ctx context.Context) (inspection.TestSetAddition, error) {
		if ids != nil {
			return s.Sets.AddResults(ctx, c, ids)
		}
		return s.Sets.AddMatching(ctx, c, q)
	})
	return &assayv1.AddTestResultsResponse{Addition: proto.FromTestSetAddition(added)}, err
}

// RemoveTestItems implements assayv1.TestSetServiceServer.
func (s *TestSetService) RemoveTestItems(
	ctx context.Context,
	r *assayv1.RemoveTestItemsRequest,
) (*assayv1.RemoveTestItemsResponse, error) {
	c, err := testSetChange(ctx, r, len(r.GetItems()))
	for _, id := range r.GetItems() {
		if err == nil {
			err = validateID(inspection.ResultID(id))
		}
	}
	if err != nil {
		return nil, err
	}
	n, err := s.Sets.Remove(ctx, c, r.GetItems())
	return &assayv1.RemoveTestItemsResponse{Removed: int32(n)}, err
}

// RemoveTestSet implements assayv1.TestSetServiceServer.
func (s *TestSetService) RemoveTestSet(
	ctx context.Context,
	r *assayv1.RemoveTestSetRequest,
) (*assayv1.RemoveTestSetResponse, error) {
	c, err := testSetChange(ctx, r, 0)
	if err != nil {
		return nil, err
	}
	n, err := s.Sets.Delete(ctx, c)
	return &assayv1.RemoveTestSetResponse{Removed: int32(n)}, err
}

// itemWithImage returns the item in a request's path, if the caller may see it.
func (s *TestSetService) itemWithImage(r *http.Request) (it inspection.TestItem, err error) {
	set := r.PathValue("name")
	id := r.PathValue("id")
	if err := errors.Join(inspection.ValidName("name", set), validateID(inspection.ResultID(id))); err != nil {
		return it, err
	}
	switch it, err = s.Sets.Item(r.Context(), set, id); {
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

func (s *TestSetService) itemSource(r *http.Request) (imageSource, error) {
	it, err := s.itemWithImage(r)
	return imageSource{
		key:  "test item " + it.ID + it.Image.SHA256,
		open: func(ctx context.Context) (inspection.Image, error) { return s.Sets.Image(ctx, it.Image) },
	}, err
}

// handleImage sends an item's image as the camera or the requester sent it.
func (s *TestSetService) handleImage(w http.ResponseWriter, r *http.Request) {
	it, err := s.itemWithImage(r)
	var im inspection.Image
	if err == nil {
		im, err = s.Sets.Image(r.Context(), it.Image)
	}
	w.Header().Set("Vary", "Sec-Fetch-Dest")
	if err == nil {
		err = checkForBrowser(r, bytes.NewReader(im.Data.Bytes()), it.Image, s.MaxPixels)
	}
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	setImageHeaders(w.Header(), it.ID, it.Image)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(im.Data.Bytes()))
}
