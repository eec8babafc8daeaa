package production

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/line/iomodule"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// These codes say why a station's latest part is not shown as OK on the operator's screen. They supplement the codes
// from interlock.Refusal and package readiness.
const (
	// codeHandshake means that the PLC did not receive OK for the part, whatever the part's verdict was.
	codeHandshake = "HANDSHAKE"
	codeNotJudged = "NOT_JUDGED" // codeNotJudged means that a frame of the part is lost, late or unusable.
	// codeNoCalls means that the last part came in a single call, longer than maxCallPause ago.
	codeNoCalls = "NO_CALLS"
)

// maxCallPause is how long the screen shows OK for a part that came in a single call. No connection reveals that the
// caller has stopped, so the OK must end by itself.
const maxCallPause = 10 * time.Minute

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
	last, err := s.readLastPart(ctx, line, station, info.Cameras)
	if err != nil && info.Ready() { // if the station is not ready, show its problem instead of the error
		return nil, err
	}
	var handshake *assayv1.Handshake
	if info.Armed {
		handshake = s.router.Handshake(ctx, line, station)
	}
	m := answer(info, last, handshake)
	if m.GetOk() && isOldCall(last.newest) {
		m = notGood(codeNoCalls, "no image has arrived in the last ten minutes")
	}
	if last.newest == nil {
		return m, nil
	}
	run := last.decision.Run()
	if run != nil {
		last.newest.Refusal = run.Refusal
	}
	m.Frame = proto.FromResult(*last.newest)
	if run != nil {
		m.Serial = run.Serial
		if last.newest.Effective.Verdict == inspection.Pass && run.OwnVerdict() != inspection.Pass {
			if m.Frame, err = s.strictestFrame(ctx, run); err != nil {
				return nil, err
			}
		}
	}
	return m, nil
}

func isOldCall(r *inspection.Result) bool {
	return r.Frame.Key.IsCall() && time.Since(r.Received) > maxCallPause
}

// lastPart describes the latest part at a station: its newest frame, and whether the interlock allows the part.
type lastPart struct {
	newest *inspection.Result // newest is nil if the station has no result.
	// decision is zero if the result belongs to no part, for example because the frame was lost.
	decision interlock.Decision
}

func (s handlers) readLastPart(
	ctx context.Context,
	line, station string,
	cameras []inspection.CameraConn,
) (last lastPart, _ error) {
	newest, err := s.store.NewestResult(ctx, line, station, cameras)
	if err != nil {
		return last, ignoreNotFound(err)
	}
	last.newest = &newest
	run, err := s.store.GetRun(ctx, newest.ID)
	if err != nil {
		return last, ignoreNotFound(err)
	}
	question := interlock.Question{Line: line, Station: station, Serial: run.Serial}
	if run.Serial == "" {
		question = interlock.AboutRun(run)
	}
	last.decision, err = s.router.Interlock(ctx, question)
	return last, err
}

func ignoreNotFound(err error) error {
	if errors.Is(err, inspection.ErrNotFound) {
		return nil
	}
	return err
}

func notGood(code interlock.Refusal, detail string) *assayv1.LastPart {
	return &assayv1.LastPart{Problem: &assayv1.Problem{Code: string(code)}, Detail: detail}
}

func fault(code interlock.Refusal, detail string) *assayv1.LastPart {
	m := notGood(code, detail)
	m.Fault = true
	return m
}

func withRefusal(m *assayv1.LastPart, d interlock.Decision) *assayv1.LastPart {
	m.Refusal = proto.FromProblem(d.Problem())
	return m
}

// stationFault returns the fault to display if the station itself is not working, and nil otherwise. Without this
// check, the screen would keep showing an old OK while parts move past a broken camera. The argument h may be nil.
func stationFault(station readiness.StationInfo, h *assayv1.Handshake) *assayv1.LastPart {
	// A backlog of sample image files is a fault only at an armed station, where a PLC waits for each verdict. At other
	// stations, keep showing the files' results.
	showsSamples := station.Problem.Code == readiness.CodeBacklog && !station.Armed
	switch request := lastRequest(h); {
	case station.Stopped:
		return fault(interlock.RefusalStopped, "a failed challenge has stopped the station")
	case !station.Ready() && !showsSamples:
		return &assayv1.LastPart{Problem: api.FromProblem(station.Problem), Detail: station.Reason, Fault: true}
	case h.GetProblem() != "", request.GetFault():
		return fault(codeHandshake, cmp.Or(h.GetProblem(), request.GetDetail()))
	case h.GetModbus().GetHeartbeatStopped(), h.GetModbus() != nil && !h.GetModbus().GetReady():
		return fault(codeHandshake, "the PLC's heartbeat has stopped, or its Ready is off")
	}
	return nil
}

// answer decides what the operator's screen shows for the most recent part. It shows OK only if the part may pass and
// there is no problem with the station, its newest frame or its PLC handshake. h may be nil.
func answer(station readiness.StationInfo, last lastPart, h *assayv1.Handshake) *assayv1.LastPart {
	if m := stationFault(station, h); m != nil {
		return m
	}
	const noPart = "no part has been inspected since the station started"
	request := lastRequest(h)
	switch d := last.decision; {
	case last.newest == nil:
		return notGood(interlock.RefusalNotInspected, noPart)
	case !isJudged(last.newest.Effective):
		const text = "the newest image could not be judged (%s): inspect the part again"
		return fault(codeNotJudged, fmt.Sprintf(text, last.newest.Effective.Reason))
	case lacksOnlyAJudgement(d):
		return withRefusal(fault(codeNotJudged, d.Why()), d)
	case !d.Allowed():
		return withRefusal(notGood(d.Refusal(), d.Why()), d)
	// A repeated image does not count towards the part's verdict. So the interlock can allow a part whose newest image
	// is not PASS.
	case last.newest.Effective.Verdict != inspection.Pass:
		return notGood(interlock.RefusalVerdict, "the newest image is not PASS: take a new image of the part")
	case h != nil && request == nil, !station.Mode.Created && d.Run().First.Before(station.Mode.At):
		return notGood(interlock.RefusalNotInspected, noPart)
	case request != nil && !request.GetDecided():
		return notGood(interlock.RefusalIncomplete, "the part is being inspected")
	case request != nil && !request.GetOk():
		return fault(codeHandshake, request.GetDetail())
	default:
		return &assayv1.LastPart{Ok: d.Allowed()}
	}
}

// isJudged reports whether a verdict comes from an actual inspection. It returns false for UNDETERMINED, and for the
// fallback verdict of a frame that was not inspected in time.
func isJudged(e inspection.EffectiveVerdict) bool {
	return e.Verdict != inspection.Undetermined && e.Source != inspection.SourceFallback
}

// lacksOnlyAJudgement reports whether a part is refused only because one of its frames could not be judged. It returns
// false if anything else counts against the part, such as a defect.
func lacksOnlyAJudgement(d interlock.Decision) bool {
	if d.Refusal() != interlock.RefusalVerdict {
		return false
	}
	return d.Run().Verdict == inspection.Undetermined && len(d.Run().UnresolvedFindings()) == 0
}

// lastRequest returns the PLC's latest request to inspect a part, or nil. It skips requests made in setup mode.
//
// It also skips requests that are still waiting for their first image, because a PLC may announce a part long before
// the part arrives. At a station with an I/O module, however, a request means that the next part is already in place.
func lastRequest(h *assayv1.Handshake) *assayv1.HandshakeRequest {
	inPlace := strings.HasPrefix(h.GetModbus().GetHost(), iomodule.ControllerPrefix)
	for _, r := range h.GetRequests() {
		if !r.GetSetup() && (inPlace || r.GetDecided() || r.GetImageAfter() != nil) {
			return r
		}
	}
	return nil
}

// strictestFrame returns the frame that best explains a part's verdict: the last frame with the worst verdict, from the
// part's worst view. It returns nil if the part has no frames.
func (s handlers) strictestFrame(ctx context.Context, run *trace.Run) (*assayv1.Result, error) {
	verdict := inspection.Pass
	var ids []inspection.ResultID
	for _, view := range run.Views {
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
			result.Refusal = run.Refusal
			return proto.FromResult(result), nil
		}
	}
	return nil, nil
}
