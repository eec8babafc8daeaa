package production

import (
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestOnlyAPartThatMayPassShowsOK(t *testing.T) {
	type request = assayv1.HandshakeRequest
	told := func(latestFirst ...*request) *assayv1.Handshake { return &assayv1.Handshake{Requests: latestFirst} }
	good := &inspection.Part{Complete: true, Verdict: inspection.Pass}
	ok := &request{Decided: true, Ok: true}
	noCamera := inspection.StationInfo{StationStatus: inspection.Station{}.Status()}
	wentLive := inspection.StationInfo{Mode: inspection.ModeChange{At: time.Unix(1, 0)}}
	notReady := told(ok)
	notReady.Modbus = &assayv1.ModbusLink{}
	for name, c := range map[string]struct {
		station inspection.StationInfo
		part    *inspection.Part
		plc     *assayv1.Handshake
		want    string
	}{
		"good":                      {part: good},
		"the next one is announced": {part: good, plc: told(&request{}, ok)},
		"no part":                   {want: "NOT_INSPECTED"},
		"a view is missing":         {part: &inspection.Part{Verdict: inspection.Pass}, want: "INCOMPLETE"},
		"bad":                       {part: &inspection.Part{Complete: true, Verdict: inspection.Fail}, plc: told(ok), want: "VERDICT"},
		"the camera has gone":       {station: noCamera, part: good, want: "NO_CAMERA"},
		"stopped":                   {station: inspection.StationInfo{Stopped: true}, part: good, want: "STOPPED"},
		"the next one has arrived":  {part: good, plc: told(&request{ImageAfter: durationpb.New(1)}, ok), want: "INCOMPLETE"},
		"the PLC was told NG":       {part: good, plc: told(&request{Decided: true}, ok), want: "HANDSHAKE"},
		"the holder has restarted":  {part: good, plc: told(), want: "NOT_INSPECTED"},
		"setup mode came after it":  {station: wentLive, part: good, want: "NOT_INSPECTED"},
		"Ready is off":              {part: good, plc: notReady, want: "HANDSHAKE"},
		"the holder is silent":      {part: good, plc: &assayv1.Handshake{Problem: "no answer"}, want: "HANDSHAKE"},
	} {
		got := answer(c.station, interlocktest.Decide(interlock.Question{}, c.part), c.plc)
		if got.GetProblem().GetCode() != c.want || got.GetOk() != (c.want == "") {
			t.Errorf("%s: got %v, want the problem %q", name, got, c.want)
		}
	}
}
