package production

import (
	"cmp"
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// codeHandshake says that the PLC was not told OK for a part, whatever its images show.
const codeHandshake = "HANDSHAKE"

func (s handlers) GetLastPart(ctx context.Context, r *assayv1.GetLastPartRequest) (*assayv1.LastPart, error) {
	line, station, err := api.NamedStation(ctx, r)
	if err != nil {
		return nil, err
	}
	info, err := s.stations.Station(ctx, line, station)
	if err != nil {
		return nil, err
	}
	if info.Mode.Mode == inspection.ModeSetup {
		return notGood(interlock.RefusalSetup, inspection.SetupRefusal), nil
	}
	decision, err := s.lastPart(ctx, line, station)
	if err != nil && info.Ready() { // else the station's problem says more
		return nil, err
	}
	var handshake *assayv1.Handshake
	if info.Armed {
		handshake = s.router.Handshake(ctx, line, station)
	}
	m := answer(info, decision, handshake)
	if part := decision.Run(); part != nil {
		m.Serial = part.Serial
		if m.Frame, err = s.strictestFrame(ctx, part); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// lastPart returns the interlock's decision about the station's last part.
func (s handlers) lastPart(ctx context.Context, line, station string) (interlock.Decision, error) {
	page, err := s.store.ListParts(ctx, inspection.PartQuery{Line: line, Station: station, Limit: 1})
	if err != nil {
		return interlock.Decision{}, err
	}
	question := interlock.Question{Line: line, Station: station}
	for _, run := range page.Parts {
		if question.Serial = run.Serial; run.Serial == "" {
			question = interlock.AboutRun(run)
		}
	}
	return s.router.Interlock(ctx, question)
}

func notGood(code interlock.Refusal, detail string) *assayv1.LastPart {
	return &assayv1.LastPart{Problem: &assayv1.Problem{Code: string(code)}, Detail: detail}
}

// answer is OK only if station, interlock and handshake all agree. An old OK must not stand while parts pass a camera
// that has failed. h may be nil.
func answer(station inspection.StationInfo, d interlock.Decision, h *assayv1.Handshake) *assayv1.LastPart {
	request := lastRequest(h)
	switch {
	case station.Stopped:
		return notGood(interlock.RefusalStopped, "a check with master parts has stopped the station")
	case !station.Ready():
		return &assayv1.LastPart{Problem: proto.FromProblem(station.Problem), Detail: station.Reason}
	case h.GetProblem() != "", request.GetFault():
		return notGood(codeHandshake, cmp.Or(h.GetProblem(), request.GetDetail()))
	case h.GetModbus().GetHeartbeatStopped(), h.GetModbus() != nil && !h.GetModbus().GetReady():
		return notGood(codeHandshake, "the PLC's heartbeat has stopped, or its Ready is off")
	}
	switch {
	case !d.Allowed():
		return notGood(d.Refusal(), d.Why())
	case h != nil && request == nil, !station.Mode.Created && d.Run().First.Before(station.Mode.At):
		return notGood(interlock.RefusalNotInspected, "no part has been inspected since the station started")
	case request != nil && !request.GetDecided():
		return notGood(interlock.RefusalIncomplete, "the part is being inspected")
	case request != nil && !request.GetOk():
		return notGood(codeHandshake, request.GetDetail())
	}
	return &assayv1.LastPart{Ok: d.Allowed()}
}

// lastRequest leaves out the parts that are announced, and have not arrived.
func lastRequest(h *assayv1.Handshake) *assayv1.HandshakeRequest {
	for _, r := range h.GetRequests() {
		if !r.GetSetup() && (r.GetDecided() || r.GetImageAfter() != nil) {
			return r
		}
	}
	return nil
}

// strictestFrame returns the last frame that has the verdict of the part's strictest view, or nil.
func (s handlers) strictestFrame(ctx context.Context, part *inspection.Part) (*assayv1.Result, error) {
	verdict := inspection.Pass
	var ids []inspection.ResultID
	for _, view := range part.Views {
		if verdict = inspection.Strictest(verdict, view.Verdict()); verdict == view.Verdict() {
			ids = view.Results
		}
	}
	for i, id := range slices.Backward(ids) {
		result, err := s.store.Get(ctx, id)
		if err != nil {
			return nil, err
		}
		if result.Effective.Verdict == verdict || i == 0 {
			return proto.FromResult(result), nil
		}
	}
	return nil, nil
}
