package node_test

import (
	"errors"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const challengedRecipe = `name: checked
budget: 1m
image: {size: [400, 400]}
regions: [{name: mark, tool: code, box: [0, 0, 400, 400]}]
tools: {code: {code: {format: datamatrix, pattern: '(?P<serial>.*);(?P<lot>.*)'}, sets: serial, matches: lot}}
challenge: {every: 8h, parts: {M-OK: {verdict: PASS}, M-NG: {verdict: FAIL, region: mark}}}
`

// markedFrames returns a function that makes a frame of lot L2 showing the given code. The code moves slightly each
// time, so that no two images are identical.
func markedFrames(t *testing.T) func(serial, code string) inspection.Frame {
	x := 100.0
	return func(serial, code string) inspection.Frame {
		x++
		im := codetest.Draw(t, 400, 400, codetest.Mark{Text: code, X: x, Y: 200, ModulePx: 6})
		return inspection.Frame{Recipe: "checked", Serial: serial, Lot: "L2", Image: codetest.Raw(im)}
	}
}

func TestAPeerDoesNotCompareAChallengePartsLot(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	a.WriteRecipe("checked.yaml", challengedRecipe)
	a.WaitRecipeReady("checked")
	b.WaitRecipeReady("checked")
	cam := a.NewCamera("cam-1")
	frame := markedFrames(t)
	if got := a.Judge(cam, frame("", "SN1;L1")).Answer; got.Verdict != inspection.Fail {
		t.Errorf("a product of another lot: got %+v, want FAIL", got)
	}
	for _, announced := range []string{"", "M-OK"} {
		testutil.Eventually(t, "b judges the master", func() error {
			var frames []inspection.Frame
			for range 8 {
				frames = append(frames, markedFrames(t)(announced, "M-OK;L1"))
			}
			var tickets []*camera.Ticket
			for _, f := range frames {
				tickets = append(tickets, a.Send(cam, f))
			}
			err := errors.New("a has judged all frames")
			for _, ticket := range tickets {
				if j := a.Result(a.WaitAnswer(ticket).Answer.ID).Primary(); j.Verdict == inspection.Fail {
					t.Fatalf("node %s fails the master: %s", j.Node, j.Detail)
				} else if j.Node == "b" && j.Verdict == inspection.Pass {
					err = nil
				}
			}
			return err
		})
	}
}

// When a station fails a challenge, the parts that it passed earlier become suspect. This test checks how the PLC
// handshake and the interlock react.
//
// These two APIs stand for all line protocols: Modbus, OPC UA and OPC 40100-1 use the handshake, and Hermes uses the
// interlock.
func TestAPLCRunsChallengePartsAndSuspectsAfterAFailedCheck(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t, func(c *config.Config) { c.Arming.Stations = []string{"line-1/aoi"} })
	n.Set("arming.timeout=1h", "arming.settle=1ms")
	n.WriteRecipe("checked.yaml", challengedRecipe)
	n.Start().WaitReady()
	cam := n.ConnectCamera("cam-1", func(c *camera.StreamConfig) { c.Recipe = "checked" })
	frame := markedFrames(t)
	client := assayv1.NewHandshakeServiceClient(n.Conn())
	await := func(is func(*assayv1.HandshakeState) bool) *assayv1.HandshakeState {
		states, err := client.WatchHandshake(n.Context(),
			&assayv1.WatchHandshakeRequest{Line: "line-1", Station: "aoi"})
		testutil.NoError(t, err)
		var last *assayv1.HandshakeState
		for last == nil || !is(last) {
			m, err := states.Recv()
			if err != nil {
				t.Fatalf("the handshake stays %v: %v", last, err)
			}
			last = m.GetState()
		}
		return last
	}
	// measure requests an inspection as a PLC would, and sends the part's image. It returns the verdict that the camera
	// receives, and a function that waits until the PLC sees a given verdict.
	measure := func(serial, code string) (inspection.Verdict, func(assayv1.Verdict)) {
		await((*assayv1.HandshakeState).GetReady)
		made, err := client.WriteHandshake(n.Context(), &assayv1.WriteHandshakeRequest{
			Line:    "line-1",
			Station: "aoi",
			Command: &assayv1.WriteHandshakeRequest_Request{Request: &assayv1.PartRequest{Serial: serial}},
		})
		testutil.NoError(t, err)
		i := made.GetSlot().GetNumber() % 8
		await(func(s *assayv1.HandshakeState) bool {
			slot := s.GetSlots()[i]
			return slot.GetNumber() == made.GetSlot().GetNumber() && slot.GetPhase() == assayv1.ArmPhase_ARM_PHASE_ARMED
		})
		return n.Judge(cam, frame("", code)).Answer.Verdict, func(want assayv1.Verdict) {
			await(func(s *assayv1.HandshakeState) bool { return s.GetSlots()[i].GetVerdict() == want })
		}
	}

	measure("SN1", "SN1;L2")
	_, awaitSN2 := measure("SN2", "SN2;L2")
	awaitSN2(assayv1.Verdict_VERDICT_PASS)
	measure("M-OK", "dusty")
	testutil.NoError(t, checkInterlock(n, "SN1", http.StatusConflict, "STOPPED"))
	measure("M-OK", "M-OK;L1")
	measure("M-NG", "wrong")
	testutil.NoError(t, checkInterlock(n, "SN1", http.StatusConflict, "SUSPECT"))

	told, awaitSN1 := measure("SN1", "SN1;L2")
	if told != inspection.Undetermined {
		t.Fatalf("a suspect part that is measured again: got %v, want UNDETERMINED", told)
	}
	testutil.NoError(t, checkInterlock(n, "SN1", http.StatusConflict, "SUSPECT"))
	awaitSN2(assayv1.Verdict_VERDICT_UNDETERMINED)
	free := []string{"challenges", "free", "line-1/aoi", "--reason", "the master was dusty"}
	_, advice, _ := n.Assay(free...)
	testutil.WantText(t, advice, "the ID is missing")
	n.MustAssay(append(free, regexp.MustCompile("[0-9a-f]{32}").FindString(advice))...)
	awaitSN1(assayv1.Verdict_VERDICT_PASS)
	awaitSN2(assayv1.Verdict_VERDICT_PASS)
}

func TestSuspectsAreRefusedUntilAnEngineerHoldsThem(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	n.WriteRecipe("checked.yaml", challengedRecipe)
	n.Start().WaitReady()
	frame := markedFrames(t)
	c := newRawCamera(n, "cam-1", session)
	defer c.close()
	resent := frame("SN1", "SN1;L2")
	c.deliver(resent, 1, 1)
	c.deliver(frame("SN2", "SN2;L2"), 2, 1)
	c.deliver(frame("M-OK", "dusty"), 3, 1)
	out := n.MustAssay("challenges", "resume", "line-1/aoi", "--reason", "lost")
	if !strings.Contains(out, "assay challenges hold line-1/aoi") {
		t.Errorf("resume does not name the suspect parts:\n%s", out)
	}
	if got := c.deliver(resent, 1, 2); got.Verdict == inspection.Pass {
		t.Error("a suspect frame that is sent again gets PASS")
	}
	testutil.NoError(t, checkInterlock(n, "SN2", http.StatusConflict, "SUSPECT"))
	n.MustAssay("challenges", "hold", "line-1/aoi", "--reason", "the lamp had failed")
	testutil.NoError(t, checkInterlock(n, "SN2", http.StatusConflict, "a containment holds"))
}
