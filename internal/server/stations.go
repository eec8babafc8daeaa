package server

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type stationService struct {
	assayv1.UnimplementedStationServiceServer
	srv *Server
}

// Arm sends the states of one request until the caller leaves or the node shuts down.
func (g *stationService) Arm(r *assayv1.ArmRequest, stream grpc.ServerStreamingServer[assayv1.ArmResponse]) error {
	ctx, cancel := g.srv.untilDrained(stream.Context())
	defer cancel()
	request, err := g.srv.arm(ctx, inspection.ArmRequest{
		Line:    inspection.CleanName(r.GetLine()),
		Station: inspection.CleanName(r.GetStation()),
		Serial:  r.GetSerial(),
		Timeout: proto.ToDuration(r.GetTimeout()),
	}, r.GetRunId(), r.GetWithdraw())
	if err != nil {
		return g.srv.fail(ctx, "Arm", err)
	}
	if r.GetRunId() == "" {
		defer request.Cancel()
	}
	for s := range request.States(ctx) {
		resp := &assayv1.ArmResponse{
			RunId:   s.RunID,
			Phase:   assayv1.ArmPhase(s.Phase),
			Ok:      s.OK,
			Verdict: proto.FromVerdict(s.Verdict),
			Detail:  s.Why,
			Defects: uint32(s.Defects),
			Fault:   s.Fault,
		}
		if s.Part != nil {
			resp.Part = proto.FromPart(*s.Part)
		}
		if err := stream.Send(resp); err != nil {
			return err
		}
	}
	if errors.Is(context.Cause(ctx), errDraining) {
		return errDraining
	}
	return g.srv.fail(ctx, "Arm", ctx.Err())
}

func (s *Server) arm(
	ctx context.Context,
	r inspection.ArmRequest,
	runID string,
	withdraw bool,
) (*arming.Request, error) {
	if _, err := allowedLines(ctx, []string{r.Line}); err != nil {
		return nil, err
	}
	station := s.deps.Stations.Station(r.Line, r.Station)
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

// station returns the camera's station if it is an armed one, else nil.
func (st *stream) station() *arming.Station {
	return st.srv.deps.Stations.Station(st.key.Line, st.key.Station)
}

// peers returns the nodes that the camera may fail over to. No other node knows the requests of an armed station.
func (st *stream) peers() []string {
	if st.station() != nil {
		return nil
	}
	return st.srv.peers()
}
