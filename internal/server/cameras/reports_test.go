package cameras

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestSilentCameraHasAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRegistry(nil, time.Now)
		agent := r.Connect(inspection.FrameKey{Line: "l", Station: "s", Camera: "agent"}, "", nil)
		agent.SetReport(inspection.CameraReport{}, true)
		plain := r.Connect(inspection.FrameKey{Line: "l", Station: "s", Camera: "plain"}, "", nil)
		plain.SetReport(inspection.CameraReport{}, false)
		plain.Touch()
		faults := func() (string, string) {
			local := r.ListByStation("l", "s").Local
			return local[0].Fault, local[1].Fault
		}
		<-time.After(3500 * time.Millisecond)
		if agent, plain := faults(); !strings.Contains(agent, "stopped reporting") || plain != "" {
			t.Errorf("got %q and %q, want a fault only of the camera that reports its state", agent, plain)
		}
		agent.Touch()
		if agent, _ := faults(); agent != "" {
			t.Errorf("got %q after a frame", agent)
		}
		agent.SetPaused(true)
		<-time.After(2 * reportTimeout)
		during, _ := faults()
		agent.SetPaused(false)
		if after, _ := faults(); during != "" || after != "" {
			t.Errorf("got %q and %q, want no fault during or after the node's own pause", during, after)
		}
		plain.Close()
		agent.Close()
		if !r.ListByStation("l", "s").Left || len(r.ListNames()) != 1 {
			t.Errorf("got %v, want the agent's camera missed", r.ListNames())
		}
		<-time.After(disconnectedTTL)
		if len(r.ListNames()) != 0 {
			t.Errorf("got %v, want a camera that was taken away forgotten", r.ListNames())
		}
	})
}

func TestCameraThatEndsItsStreamIsSoonForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRegistry(nil, time.Now)
		for _, live := range []bool{true, false} {
			c := r.Connect(inspection.FrameKey{Line: "l", Station: "s", Camera: fmt.Sprint(live)}, "", nil)
			c.SetReport(inspection.CameraReport{}, live)
			if connected, _ := r.Live(); (len(connected) == 1) != live {
				t.Errorf("got the live cameras %v, want only one that reports its state", connected)
			}
			c.End()
			c.Close()
		}
		<-time.After(stoppedTTL)
		if _, ended := r.Live(); len(ended) != 1 || r.ListByStation("l", "s").Left {
			t.Errorf("got the ends %v, want one, and a station that is no longer in use", ended)
		}
	})
}

func TestSimulatedCameraCountsFromFirstRealFrame(t *testing.T) {
	r := NewRegistry(nil, time.Now)
	c := r.Connect(inspection.FrameKey{Line: "l", Station: "s", Camera: "c"}, "", nil)
	c.SetReport(inspection.CameraReport{Recipe: "a", Simulated: true}, false)
	if got := r.ListByStation("l", "s").All(); len(got) != 0 {
		t.Errorf("got %v, want no camera", got)
	}
	c.ClaimView("top")
	if got := r.ListByStation("l", "s").All(); len(got) != 1 || got[0].Recipe != "a" {
		t.Errorf("got %v, want the camera with its recipe", got)
	}
}
