package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/line/control"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// StationDirectory lists the plant's stations, and stores whether each station is in setup mode or in production.
type StationDirectory interface {
	// Stations returns all stations, including the retired ones, sorted by line and name.
	Stations(ctx context.Context) ([]readiness.StationInfo, error)
	// Station returns the details of one station, or ErrNotFound.
	Station(ctx context.Context, line, name string) (readiness.StationInfo, error)
	// ChangeMode changes a station's mode, and blocks until the change is in effect.
	ChangeMode(ctx context.Context, c inspection.ModeChange) error
	// SetupFrames returns the frames that a station recently took in setup mode, newest first. It omits frames whose
	// image is no longer stored.
	SetupFrames(ctx context.Context, line, station string, limit int) ([]inspection.Result, error)
}

// SetupService lists stations, and switches them between setup mode and production. Callers can access only their own
// production lines.
type SetupService struct {
	assayv1.UnsafeSetupServiceServer
	Stations  StationDirectory
	JobOrders JobOrders
	Router    *control.Router
}

// Register adds the service to the gRPC server.
func (s *SetupService) Register(server grpc.ServiceRegistrar, _ transport.Router) {
	assayv1.RegisterSetupServiceServer(server, s)
}

type stationRequest interface {
	GetLine() string
	GetStation() string
}

// NamedStation returns a request's line and station. It fails if either is missing or invalid, or if the caller may not
// access the line.
func NamedStation(ctx context.Context, r stationRequest) (line, station string, _ error) {
	line = inspection.CleanName(r.GetLine())
	station = inspection.CleanName(r.GetStation())
	if line == "" || station == "" {
		return "", "", fmt.Errorf("%w: line is %.80q and station %.80q: name both",
			inspection.ErrInvalid, line, station)
	}
	_, forbidden := AllowedLines(ctx, []string{line})
	return line, station, cmp.Or(inspection.ValidName("line", line), inspection.ValidName("station", station),
		forbidden)
}

// ListStations implements assayv1.SetupServiceServer.
func (s *SetupService) ListStations(
	ctx context.Context,
	r *assayv1.ListStationsRequest,
) (*assayv1.ListStationsResponse, error) {
	resp := &assayv1.ListStationsResponse{}
	if r.GetStation() != "" {
		one, err := s.describe(ctx, r)
		resp.Stations = append(resp.Stations, one)
		return resp, err
	}
	line := inspection.CleanName(r.GetLine())
	all, err := s.Stations.Stations(ctx)
	for _, info := range all {
		isAsked := info.Retired == r.GetRetired() && (line == "" || line == info.Line)
		if isAsked && access.Caller(ctx).CanAccessLine(info.Line) {
			resp.Stations = append(resp.Stations, FromStationInfo(info))
		}
	}
	return resp, err
}

func (s *SetupService) describe(ctx context.Context, r stationRequest) (*assayv1.Station, error) {
	line, station, err := NamedStation(ctx, r)
	if err != nil {
		return nil, err
	}
	info, err := s.Stations.Station(ctx, line, station)
	if err != nil {
		return nil, err
	}
	m := FromStationInfo(info)
	if info.Armed {
		m.Handshake = s.Router.Handshake(ctx, line, station)
	}
	return m, nil
}

// prepare completes and validates the mode change c, and returns the station that it applies to. If the station is
// unknown, prepare returns ErrNotFound, but c is still usable.
func (s *SetupService) prepare(
	ctx context.Context,
	r stationRequest,
	c *inspection.ModeChange,
) (info readiness.StationInfo, err error) {
	if c.Line, c.Station, err = NamedStation(ctx, r); err != nil {
		return info, err
	}
	c.By = AuthorName(ctx, c.By)
	c.Reason = strings.TrimSpace(c.Reason)
	if err := cmp.Or(c.Validate(), ValidateAuthor(c.By, c.Reason)); err != nil {
		return info, err
	}
	return s.Stations.Station(ctx, c.Line, c.Station)
}

// CreateStation implements assayv1.SetupServiceServer.
func (s *SetupService) CreateStation(
	ctx context.Context,
	r *assayv1.CreateStationRequest,
) (*assayv1.CreateStationResponse, error) {
	c := inspection.ModeChange{Mode: inspection.ModeSetup, Created: true, By: r.GetBy()}
	switch info, err := s.prepare(ctx, r, &c); {
	// The station has been in production, so its frames must not all count as those of a new station's setup.
	case err == nil && info.Retired:
		c.Created = false
		c.Reason = "the station was retired, and is used again"
	// The station already exists. Creating it again would put it into setup mode and so stop its production.
	case err == nil:
		return nil, fmt.Errorf("station %s/%s: %w: choose another name, or switch that station's mode",
			c.Line, c.Station, inspection.ErrExists)
	case !errors.Is(err, inspection.ErrNotFound):
		return nil, err
	case strings.Contains(c.Line, "/"):
		return nil, fmt.Errorf("%w: the line's name has a slash, which separates LINE/STATION: leave it out",
			inspection.ErrInvalid)
	}
	if err := s.Stations.ChangeMode(ctx, c); err != nil {
		return nil, err
	}
	station, err := s.describe(ctx, r)
	return &assayv1.CreateStationResponse{Station: station}, err
}

// SetStationMode implements assayv1.SetupServiceServer.
func (s *SetupService) SetStationMode(
	ctx context.Context,
	r *assayv1.SetStationModeRequest,
) (*assayv1.SetStationModeResponse, error) {
	c := inspection.ModeChange{Mode: proto.ToMode(r.GetMode()), Reason: r.GetReason(), By: r.GetBy()}
	c.Base = (*inspection.Instant)(r.Base)
	if _, err := s.prepare(ctx, r, &c); err != nil {
		return nil, err
	}
	if err := s.Stations.ChangeMode(ctx, c); err != nil {
		return nil, err
	}
	station, err := s.describe(ctx, r)
	return &assayv1.SetStationModeResponse{Station: station}, err
}

// RemoveStation implements assayv1.SetupServiceServer.
func (s *SetupService) RemoveStation(
	ctx context.Context,
	r *assayv1.RemoveStationRequest,
) (*assayv1.RemoveStationResponse, error) {
	c := inspection.ModeChange{Mode: inspection.ModeRemoved, Reason: r.GetReason(), By: r.GetBy()}
	c.Base = (*inspection.Instant)(r.Base)
	info, err := s.prepare(ctx, r, &c)
	switch {
	case err != nil:
		return nil, err
	case len(info.Cameras) > 0 || info.Armed:
		return nil, fmt.Errorf("%w: station %s/%s has a camera or a PLC: remove those first",
			inspection.ErrRefused, c.Line, c.Station)
	}
	err = s.Stations.ChangeMode(ctx, c)
	if err == nil && !info.Order.IsEmpty() {
		end := inspection.JobOrder{Line: c.Line, Station: c.Station, By: c.By, Peer: transport.PeerAddress(ctx)}
		_, err = s.JobOrders.SetOrder(ctx, end)
	}
	return &assayv1.RemoveStationResponse{}, err
}

// ListSetupFrames implements assayv1.SetupServiceServer.
func (s *SetupService) ListSetupFrames(
	ctx context.Context,
	r *assayv1.ListSetupFramesRequest,
) (*assayv1.ListSetupFramesResponse, error) {
	line, station, err := NamedStation(ctx, r)
	if err != nil {
		return nil, err
	}
	frames, err := s.Stations.SetupFrames(ctx, line, station, int(r.GetLimit()))
	resp := &assayv1.ListSetupFramesResponse{
		KeptFrames: inspection.SetupFramesKept,
		KeptFor:    proto.FromDuration(inspection.SetupFrameAge),
	}
	for _, f := range frames {
		resp.Frames = append(resp.Frames, proto.FromResult(f))
	}
	return resp, err
}
