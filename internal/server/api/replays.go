package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"google.golang.org/grpc"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// maxReplayWait is the longest that GetReplay waits for the end.
	maxReplayWait = time.Minute
	// maxReplayPageBytes ends a page of images well below gRPC's usual limit of 4 MiB.
	maxReplayPageBytes = 2 << 20
)

// Replays runs and reads replays. replay.Service implements it, and documents the errors.
type Replays interface {
	Requests(ctx context.Context, draftID, recipe string) ([]inspection.ReplayRequest, error)
	Start(ctx context.Context, req inspection.ReplayRequest) (inspection.Replay, error)
	Get(ctx context.Context, id string) (inspection.Replay, error)
	Wait(ctx context.Context, id string) (inspection.Replay, error)
	List(ctx context.Context, q inspection.ReplayQuery) ([]inspection.Replay, error)
	Cancel(ctx context.Context, id, by string) (inspection.Replay, error)
	WithLiveReport(ctx context.Context, r inspection.Replay) (inspection.Replay, error)
	LaterTruth(ctx context.Context, r inspection.Replay) (func(*inspection.ReplayImage), error)
	LiveImage(
		ctx context.Context,
		id string,
		result inspection.ResultID,
	) (inspection.ImageInfo, inspection.Image, error)
	ImagePage(
		ctx context.Context,
		id string,
		after, limit int,
		states ...inspection.ReplayImageState,
	) ([]inspection.ReplayImage, error)
}

// ReplayService starts replays and shows their reports.
type ReplayService struct {
	assayv1.UnsafeReplayServiceServer
	Replays Replays
	Viewer  *Viewer
	Drain   *transport.Drain
	Errors  *apierror.Reporter

	MaxPixels int64 // of an image that a browser is given to decode
}

// Register adds the service, and the routes that are written by hand.
func (s *ReplayService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterReplayServiceServer(server, s)
	mux.HandleFunc("GET /v1/replays/{id}/images/{result}", s.handleImage)
	mux.HandleFunc("GET /v1/replays/{id}/images/{result}/view", s.Viewer.handleView(s.imageSource, parseBoxCrop))
}

// StartReplay implements assayv1.ReplayServiceServer.
func (s *ReplayService) StartReplay(
	ctx context.Context,
	r *assayv1.StartReplayRequest,
) (*assayv1.StartReplayResponse, error) {
	by := authorName(ctx, r.GetBy())
	recipe := r.GetRecipe()
	if recipe == "" {
		recipe = inspection.TestSetRecipe(r.GetTestSet())
	}
	if r.GetDraft() == "" && recipe == "" {
		return nil, fmt.Errorf("%w: draft and recipe are empty: give one of them", inspection.ErrInvalid)
	}
	err := errors.Join(
		validateAuthor(by, ""),
		inspection.ValidName("draft", r.GetDraft()),
		inspection.ValidName("recipe", recipe),
		inspection.ValidName("line", r.GetFilter().GetLine()),
		inspection.ValidName("station", r.GetFilter().GetStation()),
		inspection.ValidName("lot", r.GetFilter().GetLot()),
	)
	if err != nil {
		return nil, err
	}
	return abortOnDrain(ctx, s.Drain, func(ctx context.Context) (*assayv1.StartReplayResponse, error) {
		requests, err := s.Replays.Requests(ctx, r.GetDraft(), recipe)
		if err != nil {
			return nil, err
		}
		resp := &assayv1.StartReplayResponse{}
		for _, req := range requests {
			req.By = by
			req.TestSet = r.GetTestSet()
			req.Filter = proto.ToReplayFilter(r.GetFilter())
			if live := r.GetLive(); live != nil {
				req.LiveShare = cmp.Or(live.GetShare(), 1)
				req.LiveFor = proto.ToDuration(live.GetLength())
			} else if req.TestSet == "" && req.Filter == nil {
				req.TestSet = req.Recipe()
			}
			started, err := s.Replays.Start(ctx, req)
			if err != nil {
				return nil, err
			}
			resp.Replays = append(resp.Replays, proto.FromReplay(started))
		}
		return resp, nil
	})
}

// GetReplay implements assayv1.ReplayServiceServer.
func (s *ReplayService) GetReplay(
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
		_, _ = s.Replays.Wait(waiting, r.GetId()) // Get has the same errors, and the latest progress
	}
	replay, err := s.Replays.Get(ctx, r.GetId())
	if err == nil && (r.GetWait() == nil || replay.State != inspection.ReplayRunning) { // not for each poll
		replay, err = s.Replays.WithLiveReport(ctx, replay)
	}
	return &assayv1.GetReplayResponse{Replay: proto.FromReplay(replay)}, err
}

// ListReplays implements assayv1.ReplayServiceServer.
func (s *ReplayService) ListReplays(
	ctx context.Context,
	r *assayv1.ListReplaysRequest,
) (*assayv1.ListReplaysResponse, error) {
	q := inspection.ReplayQuery{Recipe: r.GetRecipe(), DraftID: r.GetDraft(), After: r.GetPageToken()}
	var err error
	q.Limit, _, err = parsePage(&assayv1.ListReplaysRequest{PageSize: r.GetPageSize()}) // the token is an id
	err = errors.Join(err, inspection.ValidName("recipe", q.Recipe), inspection.ValidName("draft", q.DraftID),
		inspection.ValidName("page_token", q.After))
	if err != nil {
		return nil, err
	}
	page, err := s.Replays.List(ctx, q)
	resp := &assayv1.ListReplaysResponse{}
	for _, replay := range page {
		resp.Replays = append(resp.Replays, proto.FromReplay(replay))
	}
	if len(page) == q.Limit {
		resp.NextPageToken = page[len(page)-1].ID
	}
	return resp, err
}

// CancelReplay implements assayv1.ReplayServiceServer.
func (s *ReplayService) CancelReplay(
	ctx context.Context,
	r *assayv1.CancelReplayRequest,
) (*assayv1.CancelReplayResponse, error) {
	by := authorName(ctx, r.GetBy())
	if err := errors.Join(inspection.ValidName("id", r.GetId()), validateAuthor(by, "")); err != nil {
		return nil, err
	}
	replay, err := s.Replays.Cancel(ctx, r.GetId(), by)
	return &assayv1.CancelReplayResponse{Replay: proto.FromReplay(replay)}, err
}

// ListReplayImages implements assayv1.ReplayServiceServer.
func (s *ReplayService) ListReplayImages(
	ctx context.Context,
	r *assayv1.ListReplayImagesRequest,
) (*assayv1.ListReplayImagesResponse, error) {
	size, after, err := parsePage(r)
	if err := errors.Join(err, inspection.ValidName("id", r.GetId())); err != nil {
		return nil, err
	}
	replay, err := s.Replays.Get(ctx, r.GetId())
	if err != nil {
		return nil, err
	}
	setTruth, err := s.Replays.LaterTruth(ctx, replay)
	if err != nil {
		return nil, err
	}
	var states []inspection.ReplayImageState
	if r.GetState() != assayv1.ReplayImageState_REPLAY_IMAGE_STATE_UNSPECIFIED {
		states = append(states, inspection.ReplayImageState(proto.EnumName(r.GetState())))
	}
	page, err := s.Replays.ImagePage(ctx, replay.ID, int(after), size, states...)
	resp := &assayv1.ListReplayImagesResponse{}
	bytes := 0
	for i, im := range page {
		setTruth(&im)
		m := proto.FromReplayImage(im)
		m.ImagePath = replayImagePath(replay, im)
		resp.Images = append(resp.Images, m)
		if bytes += pb.Size(m); bytes > maxReplayPageBytes || i+1 == size {
			resp.NextPageToken = pageToken(uint64(im.N))
			break
		}
	}
	return resp, err
}

// replayImagePath prefers the test set's copy, which outlives the result's image.
func replayImagePath(r inspection.Replay, im inspection.ReplayImage) string {
	switch {
	case im.State == inspection.ReplayMissing:
	case r.Live() && im.Image.State == inspection.ImageKept:
		return "/v1/replays/" + r.ID + "/images/" + string(im.Result)
	case r.TestSet != "":
		return "/v1/testsets/" + url.PathEscape(r.TestSet) + "/items/" + im.Item + "/image"
	case im.Result != "":
		return "/v1/results/" + string(im.Result) + "/image"
	}
	return ""
}
