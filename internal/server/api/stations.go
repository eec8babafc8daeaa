package api

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Stations finds armed stations.
type Stations interface {
	// Station returns nil for a station that is not armed.
	Station(line, station string) *arming.Station
}

// StationService arms stations for one part at a time.
type StationService struct {
	assayv1.UnsafeStationServiceServer
	Stations Stations
	Drain    *transport.Drain
	Errors   *apierror.Reporter
}

// Register adds the service.
func (s *StationService) Register(server grpc.ServiceRegistrar, _ transport.Router) {
	assayv1.RegisterStationServiceServer(server, s)
}

// Arm sends the states of one request until the caller leaves or the node shuts down.
func (s *StationService) Arm(r *assayv1.ArmRequest, stream grpc.ServerStreamingServer[assayv1.ArmResponse]) error {
	ctx, cancel := s.Drain.Context(stream.Context())
	defer cancel()
	request, err := s.arm(ctx, inspection.ArmRequest{
		Line:    inspection.CleanName(r.GetLine()),
		Station: inspection.CleanName(r.GetStation()),
		Serial:  r.GetSerial(),
		Timeout: proto.ToDuration(r.GetTimeout()),
	}, r.GetRunId(), r.GetWithdraw())
	if err != nil {
		return s.Errors.Status(ctx, "Arm", err)
	}
	if r.GetRunId() == "" {
		defer request.Cancel()
	}
	for state := range request.States(ctx) {
		resp := &assayv1.ArmResponse{
			RunId:   state.RunID,
			Phase:   assayv1.ArmPhase(state.Phase),
			Ok:      state.OK,
			Verdict: proto.FromVerdict(state.Verdict),
			Detail:  state.Why,
			Defects: uint32(state.Defects),
			Fault:   state.Fault,
		}
		if state.Part != nil {
			resp.Part = proto.FromPart(*state.Part)
		}
		if err := stream.Send(resp); err != nil {
			return err
		}
	}
	if errors.Is(context.Cause(ctx), transport.ErrDraining) {
		return transport.ErrDraining
	}
	return s.Errors.Status(ctx, "Arm", ctx.Err())
}

func (s *StationService) arm(
	ctx context.Context,
	r inspection.ArmRequest,
	runID string,
	withdraw bool,
) (*arming.Request, error) {
	if _, err := allowedLines(ctx, []string{r.Line}); err != nil {
		return nil, err
	}
	station := s.Stations.Station(r.Line, r.Station)
	switch {
	case station == nil:
		return nil, fmt.Errorf(
			"%w: %q is not an armed station: add it to the node's arming.stations",
			inspection.ErrRefused,
			r.Line+"/"+r.Station,
		)
	case withdraw && runID == "":
		return nil, fmt.Errorf("%w: withdraw needs a run_id: give that of the request", inspection.ErrInvalid)
	case withdraw:
		return station.Follow(runID), station.Withdraw(runID)
	case runID != "":
		return station.Follow(runID), inspection.ValidName("run_id", runID)
	}
	return station.Arm(r)
}
