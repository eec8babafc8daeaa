package node_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestSetupMode(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t)
	testSetupMode(t, n, n)
}

func TestSetupModeAtAnotherNode(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := joinCluster(testutil.NewNode(t), "a", db)
	a.WriteRecipe(testutil.Boards+".yaml", testutil.BoardRecipe(testutil.Boards))
	a.Start().WaitReady()
	testSetupMode(t, a, joinCluster(testutil.NewNode(t), "b", db, a).Start())
}

// testSetupMode tests a station's setup mode. The camera connects to node n. The engineer's commands and the interlock
// queries go to the node `console`.
func testSetupMode(t *testing.T, n, console *testutil.Node) {
	cam := n.ConnectCamera("cam-1")
	board := func(serial string) inspection.Frame {
		f := n.GoodBoard(inspection.FormatJPEG)
		f.Serial = serial
		return f
	}
	wantRefused := func(o camera.Outcome, simulated bool) {
		t.Helper()
		r := console.Result(o.Answer.ID)
		if o.Verdict == inspection.Pass || r.Effective.Reason != inspection.ReasonSetup ||
			r.Frame.Simulated != simulated {
			t.Errorf("%s: the camera heard %v, and the record has %+v with simulated %v; want SETUP and %v",
				r.Frame.Serial, o.Verdict, r.Effective, r.Frame.Simulated, simulated)
		}
	}
	wantLost := func(o camera.Outcome, simulated bool) {
		t.Helper()
		r := &assayv1.GetResultResponse{}
		testutil.Eventually(t, "the lost frame is recorded", func() (err error) {
			r, err = console.Results().GetResult(n.Context(), &assayv1.GetResultRequest{Id: string(o.Frame.Key.ID())})
			return err
		})
		if got := r.GetResult().GetSimulated(); got != simulated {
			t.Errorf("%v: got simulated %v, want %v", o.Err, got, simulated)
		}
	}
	passes := func(serial string) {
		t.Helper()
		testutil.Eventually(t, serial+" may pass", func() error {
			return checkInterlock(console, serial, http.StatusOK, "PASS")
		})
	}
	beforeSetup := time.Now()
	n.Judge(cam, board("BEFORE"))
	passes("BEFORE")
	code := console.Call("POST", "/v1/stations", `{"line": "line-1", "station": "aoi", "by": "Li"}`, nil)
	if code != 409 {
		t.Errorf("creating a station that runs: got status %d, want 409", code)
	}

	console.MustAssay("stations", "setup", "line-1/aoi", "--reason", "a new lens")
	for _, serial := range []string{"BEFORE", "NEVER-SEEN"} {
		testutil.NoError(t, checkInterlock(console, serial, http.StatusConflict, `"SETUP"`))
		testutil.NoError(t, checkInterlock(n, serial, http.StatusConflict, `"SETUP"`))
	}
	waitStation(n, "setup mode")
	wantLost(cam.Skip(inspection.Frame{}, "MISSING", errors.New("it may be from before the switch")), false)
	spooled := board("SPOOLED")
	spooled.Age = time.Since(beforeSetup) + time.Minute
	wantRefused(n.Judge(cam, spooled), false)
	var aimed camera.Outcome
	testutil.Eventually(t, "an image is surely of setup mode", func() error {
		aimed = n.Judge(cam, board("AIMED"))
		if !console.Result(aimed.Answer.ID).Frame.Simulated {
			return fmt.Errorf("got %+v", aimed.Answer.Effective)
		}
		return nil
	})
	wantRefused(aimed, true)
	testutil.Eventually(t, "the setup frame can be viewed", func() error {
		list := &assayv1.ListSetupFramesResponse{}
		console.MustCall("GET", "/v1/stations/frames?line=line-1&station=aoi", "", list)
		code, _ := console.Get("/v1/results/" + string(aimed.Answer.ID) + "/image")
		if frames := list.GetFrames(); len(frames) != 1 || code != http.StatusOK ||
			frames[0].GetJudgements()[0].GetVerdict() != assayv1.Verdict_VERDICT_PASS {
			return fmt.Errorf("got %v and status %d for the image, want one frame with the model's PASS", frames, code)
		}
		return nil
	})

	testutil.CloseCamera(t, cam)
	n.Restart().WaitReady()
	cam = n.ConnectCamera("cam-2")
	// Report a lost frame before the new camera has sent any image.
	lost := cam.Skip(inspection.Frame{}, "INCOMPLETE", errors.New("packets were lost"))
	wantLost(lost, true)
	wantRefused(n.Judge(cam, board("RESTARTED")), true)
	if out := n.MustAssay("stations"); !strings.Contains(out, "SETUP") || !strings.Contains(out, "cam-2") {
		t.Errorf("the list lacks the mode or the camera:\n%s", out)
	}

	console.MustAssay("stations", "live", "line-1/aoi", "--reason", "it is sharp")
	testutil.NoError(t, checkInterlock(console, "RESTARTED", http.StatusConflict, "NOT_INSPECTED"))
	waitStation(n, "")
	after := 0
	// The station has only just left setup mode, so the first images may still count as setup images. Retry until one
	// passes.
	testutil.Eventually(t, "a good part passes", func() error {
		after++
		if o := n.Judge(cam, board(fmt.Sprint("AFTER", after))); o.Verdict != inspection.Pass {
			return fmt.Errorf("got %+v", o.Answer.Effective)
		}
		return nil
	})
	passes(fmt.Sprint("AFTER", after))
	passes("BEFORE")
}
