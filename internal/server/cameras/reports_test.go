package cameras

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestACameraThatStopsReportingHasAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRegistry(nil, time.Now)
		agent := r.Connect(inspection.FrameKey{Line: "l", Station: "s", Camera: "agent"}, "", nil)
		agent.Declare(inspection.CameraReport{}, true)
		plain := r.Connect(inspection.FrameKey{Line: "l", Station: "s", Camera: "plain"}, "", nil)
		plain.Declare(inspection.CameraReport{}, false)
		plain.Heard()
		faults := func() (string, string) {
			local := r.OfStation("l", "s").Local
			return local[0].Fault, local[1].Fault
		}
		<-time.After(3500 * time.Millisecond)
		if agent, plain := faults(); !strings.Contains(agent, "stopped reporting") || plain != "" {
			t.Errorf("got %q and %q, want a fault only of the camera that reports its state", agent, plain)
		}
		agent.Heard()
		if agent, _ := faults(); agent != "" {
			t.Errorf("got %q after a frame", agent)
		}
		plain.Close()
		agent.Close()
		if !r.OfStation("l", "s").Left || len(r.Names()) != 1 {
			t.Errorf("got %v, want the agent's camera missed", r.Names())
		}
		<-time.After(missedFor)
		if len(r.Names()) != 0 {
			t.Errorf("got %v, want a camera that was taken away forgotten", r.Names())
		}
	})
}

func TestASimulatedCameraCountsFromItsFirstRealFrame(t *testing.T) {
	r := NewRegistry(nil, time.Now)
	c := r.Connect(inspection.FrameKey{Line: "l", Station: "s", Camera: "c"}, "", nil)
	c.Declare(inspection.CameraReport{Recipe: "a", Simulated: true}, false)
	if got := r.OfStation("l", "s").All(); len(got) != 0 {
		t.Errorf("got %v, want no camera", got)
	}
	c.Claim("top")
	if got := r.OfStation("l", "s").All(); len(got) != 1 || got[0].Recipe != "a" {
		t.Errorf("got %v, want the camera with its recipe", got)
	}
}
