package bridge

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/line/hermes"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// armTimeout is how long the node is asked to wait for a board's images, and is the longest that it accepts. This
	// is safe because the board stays under the camera, so even a late image shows the right board.
	armTimeout = 24 * time.Hour
	// pollInterval is how often the bridge asks the node whether a board may pass. The node also pushes verdicts, but
	// that is not enough: nothing is pushed if the node hangs, or if a change affects only one board of a panel.
	pollInterval = time.Second
	// maxTriggers is how many times the bridge triggers the cameras for one board. After that, a person has to trigger
	// them.
	maxTriggers = 3
)

var errArmingFault = errors.New("the images are missing or in doubt")

// inspector requests the inspection of one board, and watches its verdict.
type inspector struct {
	b *Bridge
	// wanted is the inspection that the lane last asked for. Only the bridge's event loop uses it.
	wanted   hermes.Inspection
	stop     context.CancelFunc
	confirms chan int

	// Only the goroutine that executes inspector.run uses job and the fields below it.
	job            hermes.Inspection
	triggers       int
	triggeredRunID string // triggeredRunID identifies the request for which the cameras were last triggered.
	// term is the station's lease term when the inspection was requested. If the term changes, the station has failed
	// over.
	term   int64
	warned bool
}

// syncInspector starts or stops the inspector goroutine to match b.lane.Inspection. It also forwards the lane's
// requests to confirm a verdict.
func (b *Bridge) syncInspector(ctx context.Context) {
	want := b.lane.Inspection()
	if b.inspector != nil && b.inspector.wanted.ID != want.ID {
		b.inspector.stop() // Stopping the inspector also cancels its unfinished request on the node.
		b.inspector = nil
	}
	switch in := b.inspector; {
	case want.ID == 0:
	case in == nil:
		ctx, stop := context.WithCancel(ctx)
		in = &inspector{
			b:        b,
			wanted:   want,
			job:      want,
			stop:     stop,
			confirms: make(chan int, 1),
		}
		b.inspector = in
		b.spawn(func() { in.run(ctx) })
	case in.wanted.Confirm != want.Confirm:
		in.wanted = want
		select {
		case <-in.confirms:
		default:
		}
		in.confirms <- want.Confirm
	}
}

func (in *inspector) run(ctx context.Context) {
	for {
		err := in.watch(ctx)
		switch {
		case ctx.Err() != nil:
		case errors.Is(err, errArmingFault):
			in.job.RunID = ""
		default:
			in.answer(ctx, hermes.Decision{
				Reason: hermes.WaitNoAnswer,
				Detail: "no answer from the node: " + status.Convert(err).Message(),
			})
			// Reconnect at once. gRPC's backoff could otherwise last up to two minutes.
			in.b.node.Load().ResetConnectBackoff()
		}
		if !syncutil.Sleep(ctx, retryInterval) {
			return
		}
	}
}

func (in *inspector) answer(ctx context.Context, r hermes.Decision) {
	a := hermes.Answer{
		Decision: r,
		ID:       in.job.ID,
		RunID:    in.job.RunID,
		Confirm:  in.job.Confirm,
	}
	in.b.post(ctx, func() { in.b.lane.Answer(a) })
}

// watch asks the node to inspect the board, or resumes the board's earlier request. It then reports each new state to
// the lane, until an error occurs.
func (in *inspector) watch(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	states := make(chan *assayv1.ArmResponse)
	request := &assayv1.ArmRequest{
		Line:    in.b.cfg.Line,
		Station: in.b.cfg.Station,
		Serial:  in.job.Serial,
		RunId:   in.job.RunID,
		Timeout: proto.FromDuration(armTimeout),
	}
	if request.GetRunId() == "" {
		in.term = in.b.term.Load()
	}
	node := in.b.node.Load()
	stop := context.AfterFunc(node.inUse, func() { cancel(errMoved) }) //nolint:contextcheck // it only ends ctx
	defer stop()
	in.b.spawn(func() { cancel(node.arm(ctx, request, states)) })
	var state *assayv1.ArmResponse
	for timeout := time.After(in.b.cfg.NodeTimeout); ; {
		select {
		case state = <-states:
			in.job.RunID = state.GetRunId()
			timeout = nil
		// Tell the lane that the node is not answering, but keep the request open. Cancelling the request would make
		// the board UNDETERMINED.
		case <-timeout:
			in.answer(ctx, hermes.Decision{
				Reason: hermes.WaitNoAnswer,
				Detail: "the node does not answer: check it and the network",
			})
		case in.job.Confirm = <-in.confirms:
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if state == nil {
			continue
		}
		if in.needsNewImages(state) {
			in.b.log.Warn("inspecting the board again", "serial", in.job.Serial, "why", state.GetDetail())
			in.answer(ctx, hermes.Decision{Reason: hermes.WaitNoImage, Detail: state.GetDetail()})
			return errArmingFault
		}
		decision, err := in.decide(ctx, state)
		if err != nil {
			return err
		}
		in.answer(ctx, decision)
		if state.GetPhase() == assayv1.ArmPhase_ARM_PHASE_ARMED && request.GetRunId() == "" {
			in.trigger(ctx)
		}
	}
}

func (l *nodeLink) arm(ctx context.Context, request *assayv1.ArmRequest, states chan<- *assayv1.ArmResponse) error {
	stream, err := assayv1.NewStationServiceClient(l).Arm(ctx, request)
	if err != nil {
		return err
	}
	for {
		state, err := stream.Recv()
		if err != nil {
			return err
		}
		select {
		case states <- state:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// needsNewImages reports whether to inspect the board again because its result is unusable. That happens if images were
// missing or may show another board, or if a failover left a PASS unconfirmed.
//
// It always returns false in two cases:
//   - The board has a FAIL. Retrying could let a defective board pass by chance.
//   - The station is unattended (Config.Reject) and the bridge cannot trigger the cameras. A new request would get no
//     image, which would make the next board's result unreliable.
func (in *inspector) needsNewImages(s *assayv1.ArmResponse) bool {
	passed := proto.ToVerdict(s.GetPart().GetVerdict()) == inspection.Pass
	void := s.GetFault() || passed && !s.GetOk() && in.term != in.b.term.Load()
	return s.GetPhase() == assayv1.ArmPhase_ARM_PHASE_DECIDED && void && !isFail(s.GetVerdict()) &&
		!isFail(s.GetPart().GetVerdict()) && in.mayInspectAgain()
}

func (in *inspector) mayInspectAgain() bool { return in.mayTrigger() || !in.b.cfg.Reject }

// wentLive reports whether the station has switched from setup mode to production since the request was made. A request
// from setup mode is not recorded, so it can never pass.
func wentLive(s *assayv1.ArmResponse, answer *assayv1.CheckInterlockResponse) bool {
	return s.GetSetupMode() && answer.GetRefusal() != string(interlock.RefusalSetup)
}

func isFail(v assayv1.Verdict) bool { return proto.ToVerdict(v) == inspection.Fail }

func (in *inspector) mayTrigger() bool {
	return in.b.cfg.Trigger != nil && in.triggers < maxTriggers
}

func (in *inspector) trigger(ctx context.Context) {
	if !in.mayTrigger() || in.triggeredRunID == in.job.RunID {
		return
	}
	in.triggers++
	in.triggeredRunID = in.job.RunID
	serial := in.job.Serial
	in.b.spawn(func() {
		if err := in.b.cfg.Trigger(ctx, serial); err != nil && ctx.Err() == nil {
			in.b.log.Error("cannot trigger the cameras", "serial", serial, "error", err)
		}
	})
}

// decide works out whether the conveyor may hand a board on. A finished inspection is not enough, because the board may
// be on hold, for example. So decide also asks the node's interlock.
func (in *inspector) decide(ctx context.Context, s *assayv1.ArmResponse) (hermes.Decision, error) {
	switch s.GetPhase() {
	case assayv1.ArmPhase_ARM_PHASE_DECIDED:
	case assayv1.ArmPhase_ARM_PHASE_WAITING:
		return hermes.Decision{
			Reason: hermes.WaitNoImage,
			Detail: "the station is not armed yet: if this lasts, see assay status",
		}, nil
	case assayv1.ArmPhase_ARM_PHASE_ARMED:
		return hermes.Decision{
			Reason: hermes.WaitNoImage,
			Detail: "an image is missing: check the cameras, and trigger them",
		}, nil
	default:
		return hermes.Decision{Reason: hermes.WaitNoImage, Detail: "its images are being inspected"}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, in.b.cfg.NodeTimeout)
	defer cancel()
	answer, err := assayv1.NewPartServiceClient(in.b.node.Load()).CheckInterlock(ctx, &assayv1.CheckInterlockRequest{
		Line:    in.b.cfg.Line,
		Station: in.b.cfg.Station,
		Serial:  in.job.Serial,
		Units:   true,
	})
	if err != nil {
		return hermes.Decision{}, err
	}
	if wentLive(s, answer) && in.mayInspectAgain() {
		in.b.log.Warn("inspecting the board again", "serial", in.job.Serial, "why", "the station has left setup mode")
		return hermes.Decision{}, errArmingFault
	}
	for _, u := range answer.GetUnits() {
		if hermes.Position(u.GetUnit()) == 0 && !in.warned {
			in.warned = true
			in.b.log.Warn("a unit is left out of SubBoards: name it in the recipe by its position, 1 to 65535",
				"unit", u.GetUnit())
		}
	}
	return decisionOf(s, answer), nil
}

// decisionOf decides whether a board is good, has failed or must wait. s is the state of the board's inspection, and
// answer is the interlock's reply for the board's serial number. If the reply is about a different inspection, only s
// is used.
func decisionOf(s *assayv1.ArmResponse, answer *assayv1.CheckInterlockResponse) hermes.Decision {
	sameRun := answer.GetPart().GetRunId() == s.GetRunId() && !s.GetFault()
	r := hermes.Decision{Reason: hermes.WaitInterlock, Detail: answer.GetDetail()}
	verdict := answer.GetPart().GetVerdict()
	if !sameRun || answer.GetAllowed() && !s.GetOk() {
		sameRun = false
		verdict = s.GetVerdict()
		r.Detail = s.GetDetail()
	}
	switch {
	case sameRun && answer.GetAllowed():
		r.Quality = hermes.Good
		r.Reason = ""
	case isFail(verdict):
		r.Quality = hermes.Failed
		r.Reason = ""
	case proto.ToVerdict(verdict) == inspection.Review:
		r.Reason = hermes.WaitReview
		r.Detail += ": decide on the review page"
	case r.Detail == "":
		r.Detail = "another run of this serial decides: check for a duplicate barcode"
	}
	for _, u := range answer.GetUnits() {
		unit := inspection.UnitResult{Unit: u.GetUnit()}
		if sameRun {
			unit.Good = u.GetGood()
			unit.Classes = u.GetClasses()
		}
		r.Units = append(r.Units, unit)
	}
	return r
}
