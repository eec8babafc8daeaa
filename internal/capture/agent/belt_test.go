package agent

import (
	"fmt"
	"image"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/genicam/gvtest"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// testBelts has the belts of the fake node's recipes. The frames of gvtest have 64 x 48 px.
var testBelts = map[string]*assayv1.Belt{"belt": beltOfWidth(64), "wide-belt": beltOfWidth(640)}

func beltOfWidth(width int) *assayv1.Belt {
	return proto.FromBelt(&inspection.Belt{
		FrameSize:  inspection.Size{Width: width, Height: 48},
		Box:        image.Rect(0, 0, width, 48),
		Direction:  inspection.BeltRight,
		Line:       32,
		MaxSpeed:   10,
		PartSize:   inspection.Size{Width: 10, Height: 10},
		WindowSize: inspection.Size{Width: 16, Height: 16},
		SmallSize:  inspection.Size{Width: 32, Height: 24},
	})
}

// boxesFor answers a request for boxes with a part that stands still, and with a doubtful box.
func boxesFor(request *assayv1.FrameHeader) *assayv1.Boxes {
	reply := proto.FromBeltSighting(inspection.BeltSighting{Parts: []inspection.Candidate{
		{Score: 0.9, Box: inspection.Box{X1: 4, Y1: 4, X2: 9, Y2: 9}},
		{Score: 0.4, Box: inspection.Box{X1: 4, Y1: 14, X2: 9, Y2: 19}},
	}})
	reply.Seq = request.GetSeq()
	return reply
}

func TestCheckSearchesABeltForParts(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	s := newAgentFixture(t)
	for settings, want := range map[string]string{
		"belt, genicam: {":                    "ok node: recipe belt finds 1 part on the belt",
		"wide-belt, genicam: {":               "the belt was taught on 640 x 48 px",
		"belt, genicam: {trigger: software, ": "error " + errTriggerOverBelt.Error(),
	} {
		cam := s.load("c: {recipe: " + settings + "device: " + gvtest.Start(t, gvtest.Config{}).Address() + "}}")
		got := fmt.Sprint(Check(t.Context(), cam.Cameras[0], CheckOptions{Wait: time.Minute}))
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", settings, got, want)
		}
	}
	if n := s.recorded("belt"); n > 0 {
		t.Errorf("%d whole frames were sent as parts", n)
	}
}

func TestTriggeredCameraOverABeltReportsAFault(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	s := newAgentFixture(t)
	s.start("c: {recipe: belt, genicam: {trigger: software, device: " +
		gvtest.Start(t, gvtest.Config{}).Address() + "}}")
	want := errTriggerOverBelt.Error()
	s.await("the refusal", func() bool {
		r, err := s.findRunner("c")
		return err == nil && r.fault() == want && r.status().NodeProblem == want
	})
}
