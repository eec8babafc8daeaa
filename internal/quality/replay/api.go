package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Feature returns the hooks that plug the service into a node: its API routes, its background worker, and its warnings
// about recipes that have not been tested with bad parts.
func (s *Service) Feature() api.Feature {
	run := func(ctx context.Context) {
		var wg sync.WaitGroup
		wg.Go(func() { s.watchProofs(ctx) })
		s.Work(ctx)
		wg.Wait()
	}
	return api.Feature{Mount: s.mount, Run: run, Warnings: s.unprovenWarnings}
}

func (s *Service) mount(host *api.Host) {
	h := handlers{Host: host, replays: s}
	assayv1.RegisterReplayServiceServer(h.GRPC, h)
	h.HTTP.HandleFunc("GET /v1/replays/{id}/images/{result}", h.handleImage)
	h.Viewer.RegisterView(h.HTTP, "GET /v1/replays/{id}/images/{result}", h.imageSource)
}

type handlers struct {
	assayv1.UnsafeReplayServiceServer
	*api.Host
	replays *Service
}

const (
	// maxReplayWait is the longest time that GetReplay waits for a replay to finish.
	maxReplayWait = time.Minute
	// maxReplayPageBytes keeps a page of images well below gRPC's usual message limit of 4 MiB.
	maxReplayPageBytes = 2 << 20
)

func (s handlers) StartReplay(
	ctx context.Context,
	r *assayv1.StartReplayRequest,
) (*assayv1.StartReplayResponse, error) {
	by := api.AuthorName(ctx, r.GetBy())
	recipe := r.GetRecipe()
	if recipe == "" {
		recipe = inspection.TestSetRecipe(r.GetTestSet())
	}
	err := errors.Join(validateSource(r.GetDraft(), recipe, r.GetFilter()), api.ValidateAuthor(by, ""))
	if err != nil {
		return nil, err
	}
	return api.AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (*assayv1.StartReplayResponse, error) {
		requests, err := s.replays.Requests(ctx, r.GetDraft(), recipe)
		if err != nil {
			return nil, err
		}
		resp := &assayv1.StartReplayResponse{}
		for _, req := range requests {
			req.By = by
			req.TestSet = r.GetTestSet()
			req.Filter = toReplayFilter(r.GetFilter())
			if live := r.GetLive(); live != nil {
				req.LiveShare = cmp.Or(live.GetShare(), 1)
				req.LiveFor = proto.ToDuration(live.GetLength())
			} else if req.TestSet == "" && req.Filter == nil {
				req.TestSet = req.Recipe()
			}
			started, err := s.replays.Start(ctx, req)
			if err != nil {
				return nil, err
			}
			resp.Replays = append(resp.Replays, fromReplay(started))
		}
		return resp, nil
	})
}

func validateSource(draft, recipe string, f *assayv1.ReplayFilter) error {
	if draft == "" && recipe == "" {
		return fmt.Errorf("%w: draft and recipe are empty: give one of them", inspection.ErrInvalid)
	}
	return errors.Join(
		inspection.ValidName("draft", draft),
		inspection.ValidName("recipe", recipe),
		inspection.ValidName("line", f.GetLine()),
		inspection.ValidName("station", f.GetStation()),
		inspection.ValidName("lot", f.GetLot()),
	)
}

func (s handlers) GetReplay(
	ctx context.Context,
	r *assayv1.GetReplayRequest,
) (*assayv1.GetReplayResponse, error) {
	if err := inspection.ValidName("id", r.GetId()); err != nil {
		return nil, err
	}
	if wait := min(proto.ToDuration(r.GetWait()), maxReplayWait); wait > 0 {
		waiting, stop := s.Drain.Context(ctx)
		defer stop()
		waiting, cancel := context.WithTimeout(waiting, wait)
		defer cancel()
		_, _ = s.replays.Wait(waiting, r.GetId()) // Get below returns the same errors
	}
	replay, err := s.replays.Get(ctx, r.GetId())
	// The report is expensive to compute, so skip it if the client asked to wait and the replay is still running.
	if err == nil && (r.GetWait() == nil || replay.State != Running) {
		replay, err = s.replays.WithLiveReport(ctx, replay)
	}
	return &assayv1.GetReplayResponse{Replay: fromReplay(replay)}, err
}

func (s handlers) ListReplays(
	ctx context.Context,
	r *assayv1.ListReplaysRequest,
) (*assayv1.ListReplaysResponse, error) {
	q := Query{Recipe: r.GetRecipe(), DraftID: r.GetDraft(), After: r.GetPageToken(), NoAutomatic: true}
	var err error
	// Give ParsePage only the page size. The page token here is a plain replay ID, which needs no parsing.
	q.Limit, _, err = api.ParsePage(&assayv1.ListReplaysRequest{PageSize: r.GetPageSize()})
	err = errors.Join(err, inspection.ValidName("recipe", q.Recipe), inspection.ValidName("draft", q.DraftID),
		inspection.ValidName("page_token", q.After))
	if err != nil {
		return nil, err
	}
	page, err := s.replays.List(ctx, q)
	resp := &assayv1.ListReplaysResponse{}
	for _, replay := range page {
		resp.Replays = append(resp.Replays, fromReplay(replay))
	}
	if len(page) == q.Limit {
		resp.NextPageToken = page[len(page)-1].ID
	}
	return resp, err
}

func (s handlers) CancelReplay(
	ctx context.Context,
	r *assayv1.CancelReplayRequest,
) (*assayv1.CancelReplayResponse, error) {
	by := api.AuthorName(ctx, r.GetBy())
	if err := errors.Join(inspection.ValidName("id", r.GetId()), api.ValidateAuthor(by, "")); err != nil {
		return nil, err
	}
	replay, err := s.replays.Cancel(ctx, r.GetId(), by)
	return &assayv1.CancelReplayResponse{Replay: fromReplay(replay)}, err
}

func (s handlers) ListReplayImages(
	ctx context.Context,
	r *assayv1.ListReplayImagesRequest,
) (*assayv1.ListReplayImagesResponse, error) {
	size, after, err := api.ParsePage(r)
	if err := errors.Join(err, inspection.ValidName("id", r.GetId())); err != nil {
		return nil, err
	}
	replay, err := s.replays.Get(ctx, r.GetId())
	if err != nil {
		return nil, err
	}
	setTruth, err := s.replays.LaterTruth(ctx, replay)
	if err != nil {
		return nil, err
	}
	var states []ImageState
	if r.GetState() != assayv1.ReplayImageState_REPLAY_IMAGE_STATE_UNSPECIFIED {
		states = append(states, ImageState(proto.EnumName(r.GetState())))
	}
	page, err := s.replays.ImagePage(ctx, replay.ID, int(after), size, states...)
	resp := &assayv1.ListReplayImagesResponse{}
	bytes := 0
	for i, im := range page {
		setTruth(&im)
		m := fromReplayImage(im)
		m.ImagePath = replayImagePath(replay, im)
		resp.Images = append(resp.Images, m)
		if bytes += pb.Size(m); bytes > maxReplayPageBytes || i+1 == size {
			resp.NextPageToken = api.PageToken(uint64(im.N))
			break
		}
	}
	return resp, err
}

// replayImagePath returns the URL path of a replayed image, or "". It prefers the test set's copy, because the original
// image may be deleted sooner.
func replayImagePath(r Replay, im ReplayImage) string {
	switch {
	case im.State == ImageMissing:
	case r.Live() && im.Image.State == inspection.ImageKept:
		return "/v1/replays/" + r.ID + "/images/" + string(im.Result)
	case r.TestSet != "":
		return "/v1/testsets/" + url.PathEscape(r.TestSet) + "/items/" + im.Item + "/image"
	case im.Result != "":
		return "/v1/results/" + string(im.Result) + "/image"
	}
	return ""
}

// liveImage returns the requested image from a live replay, which tests an edited recipe on incoming frames. An image
// is stored only if the edit would change its verdict.
func (s handlers) liveImage(r *http.Request) (inspection.ImageInfo, inspection.Image, error) {
	id := r.PathValue("id")
	result := inspection.ResultID(r.PathValue("result"))
	if err := errors.Join(inspection.ValidName("id", id), api.ValidateID(result)); err != nil {
		return inspection.ImageInfo{}, inspection.Image{}, err
	}
	return s.replays.LiveImage(r.Context(), id, result)
}

func (s handlers) imageSource(r *http.Request) (api.ImageSource, error) {
	_, image, err := s.liveImage(r)
	open := func(context.Context) (inspection.Image, error) { return image, nil }
	return api.ImageSource{Key: "live " + r.PathValue("result"), Open: open}, err
}

func (s handlers) handleImage(w http.ResponseWriter, r *http.Request) {
	info, image, err := s.liveImage(r)
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	s.ServeImage(w, r, r.PathValue("result"), info, image.Data.Bytes())
}

func (s handlers) ListUnprovenRecipes(
	context.Context,
	*assayv1.ListUnprovenRecipesRequest,
) (*assayv1.ListUnprovenRecipesResponse, error) {
	resp := &assayv1.ListUnprovenRecipesResponse{}
	for _, u := range s.replays.unproven() {
		m := &assayv1.UnprovenRecipe{Name: u.Recipe.Name, Taught: u.taught, Tools: u.namedTools()}
		resp.Recipes = append(resp.Recipes, m)
	}
	return resp, nil
}
