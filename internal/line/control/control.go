// Package control routes calls from line controllers, such as PLCs, to the node that has the station's lease, so that a
// controller may connect to any node. See ADR 0048.
//
// It does not check permissions, which is the job of the server that received the call.
package control

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Router handles each call locally or forwards it to the station's lease holder. It is safe for concurrent use.
type Router struct {
	// Stations are the stations that take requests from a line controller. It may be nil if there are none.
	Stations  *arming.Stations
	Interlock interlock.CheckFunc
	// Connect returns the shared connection to another node. It is required with a shared database.
	Connect func(node string) (grpc.ClientConnInterface, error)
	// Handshakes gives access to the stations' PLC handshakes. It is a function in order to break an initialisation
	// cycle: the value that it returns depends on the Router.
	Handshakes func() Handshakes
	// Trigger fires a station's software-triggered cameras once. Trigger and Handshakes are required if Stations is
	// set.
	Trigger func(ctx context.Context, line, station string) error
}

// Send is a callback that receives each new state of a request. If it returns an error, the call ends with that error.
type Send func(*assayv1.ForwardArmResponse) error

// Remote returns the node to which calls for a station should be forwarded, or "" if this node should handle them. As a
// side effect, it notes that the station's controller has called this node, which makes this node eligible for the
// station's lease.
func (r *Router) Remote(line, station string) string {
	r.Stations.NoteController(line, station)
	if h, _ := r.Stations.Holder(line, station); !h.Here {
		return h.Node
	}
	return ""
}

// Arm asks a station to inspect a part, or watches or withdraws an earlier request. It calls `send` whenever the
// request's state changes, until ctx is done or an error occurs.
//
// Arm returns ErrRefused if the station is not configured to take requests, and ErrNotReady if no lease holder is
// reachable. Other errors come from arming.Station.
func (r *Router) Arm(ctx context.Context, call *assayv1.ForwardArmRequest, send Send) error {
	req := call.GetRequest()
	holder := r.Remote(req.GetLine(), req.GetStation())
	if holder == "" {
		return r.ArmHere(ctx, call, send)
	}
	answered := false
	err := r.forwardArm(ctx, holder, call, func(state *assayv1.ForwardArmResponse) error {
		answered = true
		return send(state)
	})
	if !answered && errors.Is(err, inspection.ErrNotReady) && req.GetRunId() != "" && !req.GetWithdraw() {
		// The lease holder is unavailable, but the caller only wants the state of an earlier request. This node can
		// read that state from the store.
		return r.ArmHere(ctx, call, send)
	}
	return err
}

// ArmHere is like Arm, but always handles the call on this node and never forwards it.
func (r *Router) ArmHere(ctx context.Context, call *assayv1.ForwardArmRequest, send Send) error {
	request, err := r.open(call)
	if err != nil {
		return err
	}
	if req := call.GetRequest(); req.GetRunId() == "" && !req.GetWithdraw() {
		if !call.GetDetached() {
			defer request.Cancel()
		}
		if call.GetTrigger() {
			request.Trigger(ctx, r.Trigger)
		}
	}
	for state := range request.States(ctx) {
		if err := send(&assayv1.ForwardArmResponse{State: fromState(state), Armed: request.Armed()}); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (r *Router) open(call *assayv1.ForwardArmRequest) (*arming.Request, error) {
	req := call.GetRequest()
	station, err := r.station(req.GetLine(), req.GetStation())
	if err != nil {
		return nil, err
	}
	switch runID := req.GetRunId(); {
	case req.GetWithdraw() && runID == "":
		return station.WithdrawSerial(req.GetSerial())
	case req.GetWithdraw():
		return station.Follow(runID), station.Withdraw(runID)
	case runID != "":
		return station.Follow(runID), inspection.ValidName("run_id", runID)
	}
	if call.GetReconnected() {
		station.NoteAbsence()
	}
	return station.Arm(inspection.ArmRequest{Serial: req.GetSerial(), Timeout: proto.ToDuration(req.GetTimeout())})
}

func (r *Router) station(line, name string) (*arming.Station, error) {
	if station := r.Stations.Station(line, name); station != nil {
		return station, nil
	}
	return nil, fmt.Errorf("%w: %q is not an armed station: add it to arming.stations",
		inspection.ErrRefused, line+"/"+name)
}

func fromState(state trace.ArmState) *assayv1.ArmResponse {
	m := &assayv1.ArmResponse{
		RunId:     state.RunID,
		Phase:     assayv1.ArmPhase(state.Phase),
		Ok:        state.OK,
		Verdict:   proto.FromVerdict(state.Verdict),
		Detail:    state.Why,
		Defects:   uint32(state.Summary.Defects),
		Fault:     state.Fault,
		SetupMode: state.SetupMode,
		Findings:  proto.FromPartSummary(state),
	}
	if state.Run != nil {
		m.Part = proto.FromPart(*state.Run)
	}
	return m
}

// Ask checks whether the part with the given serial may pass. The check runs on the station's lease holder, because
// only that node knows about faults that are not yet stored. In the response, only Allowed and Refusal are guaranteed
// to be set.
func (r *Router) Ask(ctx context.Context, line, name, serial string) (*assayv1.CheckInterlockResponse, error) {
	if holder := r.Remote(line, name); holder != "" {
		return r.forwardAsk(ctx, holder, &assayv1.CheckInterlockRequest{
			Line:    line,
			Station: name,
			Serial:  serial,
		})
	}
	d, err := r.Interlock(ctx, interlock.Question{Line: line, Station: name, Serial: serial})
	return &assayv1.CheckInterlockResponse{Allowed: d.Allowed(), Refusal: string(d.Refusal())}, err
}
