package control

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// shownRequests is the number of recent requests that Handshake returns. A PLC can read the same number of results over
// Modbus.
const shownRequests = 8

// Handshake returns a station's latest PLC requests and their answers, from whichever node has the station's lease. It
// only observes: unlike a PLC's call, it never makes this node try to acquire the lease.
func (r *Router) Handshake(ctx context.Context, line, station string) *assayv1.Handshake {
	var h *assayv1.Handshake
	var err error
	holder, _ := r.Stations.Holder(line, station)
	if holder.Here || holder.Node == "" {
		h, err = r.HandshakeHere(ctx, line, station)
	} else {
		ask := func(ctx context.Context, conn grpc.ClientConnInterface) error {
			ctx, cancel := context.WithTimeout(ctx, callTimeout)
			defer cancel()
			req := &assayv1.GetHandshakeRequest{Line: line, Station: station}
			resp, err := assayv1.NewHolderServiceClient(conn).GetHandshake(ctx, req)
			h = resp.GetHandshake()
			return err
		}
		err = r.forward(ctx, holder.Node, line, station, ask)
	}
	if err != nil {
		h = &assayv1.Handshake{Problem: err.Error()}
	}
	h.Holder = holder.Node
	return h
}

// HandshakeHere is like Handshake, but never forwards the call to the station's lease holder. It returns ErrRefused if
// the station is not configured to take PLC requests.
func (r *Router) HandshakeHere(ctx context.Context, line, name string) (*assayv1.Handshake, error) {
	station, err := r.station(line, name)
	if err != nil {
		return nil, err
	}
	h := &assayv1.Handshake{}
	if r.Handshakes != nil {
		h = r.Handshakes().Describe(station)
	}
	for _, e := range station.Exchanges(ctx, shownRequests) {
		after := func(at time.Time) *durationpb.Duration {
			if at.IsZero() {
				return nil
			}
			return durationpb.New(at.Sub(e.Made))
		}
		request := &assayv1.HandshakeRequest{
			RunId:      e.RunID,
			Serial:     e.Serial,
			Number:     uint32(e.Number),
			Time:       timestamppb.New(e.Made),
			ArmedAfter: after(e.Armed),
			ImageAfter: after(e.Imaged),
			Decided:    e.Phase == inspection.ArmDecided,
			Ok:         e.OK,
			Verdict:    proto.FromVerdict(e.Verdict),
			Detail:     e.Why,
			Fault:      e.Fault,
			Setup:      e.Setup,
			Findings:   proto.FromPartSummary(e.ArmState),
			Threshold:  e.Summary.Threshold,
		}
		if e.Refusal != nil {
			request.Refusal = proto.FromProblem(*e.Refusal)
		}
		if worst := e.Summary.Worst; worst != nil {
			request.Defect = proto.FromDefect(*worst)
		}
		if cause := e.Summary.Cause; cause != nil {
			request.Cause = proto.FromProblem(*cause)
		}
		h.Requests = append(h.Requests, request)
	}
	return h, nil
}
