package production

import (
	"cmp"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/line/readiness"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestOnlyAPartThatMayPassShowsOK(t *testing.T) {
	type request = assayv1.HandshakeRequest
	told := func(latestFirst ...*request) *assayv1.Handshake { return &assayv1.Handshake{Requests: latestFirst} }
	good := &trace.Run{Complete: true, Verdict: inspection.Pass}
	ok := &request{Decided: true, Ok: true}
	noCamera := readiness.StationInfo{StationStatus: readiness.Station{}.Status()}
	backlog := func(armed, diskFailing bool) readiness.StationInfo {
		folder := inspection.CameraConn{}
		folder.Fault = camera.LiveStats{State: camera.Backlog, Detail: "files wait"}.Fault()
		return readiness.StationInfo{Armed: armed, StationStatus: readiness.Station{
			Cameras:   readiness.StationCameras{Local: []inspection.CameraConn{folder}},
			Recipes:   []inspection.RecipeStatus{{Recipe: &inspection.Recipe{Name: "washer"}, Ready: true}},
			Recording: readiness.RecordingStatus{DiskFailing: diskFailing},
		}.Status()}
	}
	calls := func(diskFailing bool) readiness.StationInfo {
		station := readiness.Station{TakesCalls: true, Recording: readiness.RecordingStatus{DiskFailing: diskFailing}}
		return readiness.StationInfo{StationStatus: station.Status()}
	}
	wentLive := readiness.StationInfo{Mode: inspection.ModeChange{At: time.Unix(1, 0)}}
	passed := &inspection.EffectiveVerdict{Verdict: inspection.Pass, Source: inspection.SourceModel}
	failed := &inspection.EffectiveVerdict{Verdict: inspection.Fail, Source: inspection.SourceModel}
	late := &inspection.EffectiveVerdict{Verdict: inspection.Review, Source: inspection.SourceFallback}
	notReady := told(ok)
	notReady.Modbus = &assayv1.ModbusLink{}
	pedal := told(&request{}, ok)
	pedal.Modbus = &assayv1.ModbusLink{Host: "I/O module 10.0.0.30:502", Ready: true}
	for name, c := range map[string]struct {
		station readiness.StationInfo
		part    *trace.Run
		plc     *assayv1.Handshake
		newest  *inspection.EffectiveVerdict // newest is the outcome of the station's newest frame. nil means PASS.
		want    string
		fault   bool
	}{
		"good":                      {part: good},
		"the next one is announced": {part: good, plc: told(&request{}, ok)},
		"the pedal is pressed":      {part: good, plc: pedal, want: "INCOMPLETE"},
		"the newest frame is lost":  {part: good, newest: &inspection.EffectiveVerdict{}, want: "NOT_JUDGED", fault: true},
		"the newest frame was late": {part: good, newest: late, want: "NOT_JUDGED", fault: true},
		"another view is unusable":  {part: &trace.Run{Complete: true}, want: "NOT_JUDGED", fault: true},
		"a copy has failed":         {part: good, newest: failed, want: "VERDICT"},
		"no part":                   {want: "NOT_INSPECTED"},
		"a view is missing":         {part: &trace.Run{Verdict: inspection.Pass}, want: "INCOMPLETE"},
		"bad":                       {part: &trace.Run{Complete: true, Verdict: inspection.Fail}, plc: told(ok), want: "VERDICT"},
		"fed by calls":              {station: calls(false), part: good},
		"calls and a full disk":     {station: calls(true), part: good, want: "DISK", fault: true},
		"the camera has gone":       {station: noCamera, part: good, want: "NO_CAMERA", fault: true},
		"samples wait":              {station: backlog(false, false), part: good},
		"samples wait before a PLC": {station: backlog(true, false), part: good, want: "BACKLOG", fault: true},
		"samples and a full disk":   {station: backlog(false, true), part: good, want: "DISK", fault: true},
		"stopped":                   {station: readiness.StationInfo{Stopped: true}, part: good, want: "STOPPED", fault: true},
		"the next one has arrived":  {part: good, plc: told(&request{ImageAfter: durationpb.New(1)}, ok), want: "INCOMPLETE"},
		"the PLC was told NG":       {part: good, plc: told(&request{Decided: true}, ok), want: "HANDSHAKE", fault: true},
		"the holder has restarted":  {part: good, plc: told(), want: "NOT_INSPECTED"},
		"setup mode came after it":  {station: wentLive, part: good, want: "NOT_INSPECTED"},
		"Ready is off":              {part: good, plc: notReady, want: "HANDSHAKE", fault: true},
		"the holder is silent":      {part: good, plc: &assayv1.Handshake{Problem: "no answer"}, want: "HANDSHAKE", fault: true},
	} {
		t.Run(name, func(t *testing.T) {
			last := lastPart{decision: interlocktest.Decide(interlock.Question{}, c.part)}
			if c.part != nil {
				last.newest = &inspection.Result{Effective: *cmp.Or(c.newest, passed)}
			}
			got := answer(c.station, last, c.plc)
			if got.GetProblem().GetCode() != c.want || got.GetOk() != (c.want == "") || got.GetFault() != c.fault {
				t.Errorf("got %v, want the problem %q, as a fault: %v", got, c.want, c.fault)
			}
		})
	}
}

func TestOnlyTheOKOfACallExpires(t *testing.T) {
	call := inspection.Frame{Key: inspection.CameraName{}.CallKey("a")}
	long := time.Now().Add(-2 * maxCallPause)
	if !isOldCall(&inspection.Result{Frame: call, Received: long}) {
		t.Error("an old call still shows OK")
	}
	if isOldCall(&inspection.Result{Frame: call, Received: time.Now()}) ||
		isOldCall(&inspection.Result{Received: long}) {
		t.Error("a new call or a connected camera's last part shows no OK")
	}
}
