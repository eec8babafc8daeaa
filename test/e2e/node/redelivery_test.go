package node_test

import (
	"fmt"
	"net/http"
	"testing"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestRedeliveryIsAnsweredFromTheRecord(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t)
	f := n.BadBoard(inspection.FormatPNG)
	c := newRawCamera(n, "cam-1", session)
	first := c.deliver(f, 1, 1)
	c.close()
	n.Restart() // The recorded result must survive a restart.
	n.WaitReady()
	c = newRawCamera(n, "cam-1", session)
	second := c.deliver(f, 1, 2)
	c.close()
	if first.Repeated || !first.Recorded || first.Verdict != inspection.Fail {
		t.Errorf("the first delivery: %+v, want a recorded FAIL", first)
	}
	if !second.Repeated || !second.Recorded || second.Verdict != first.Verdict || second.ID != first.ID ||
		len(second.Judgement.Defects) != len(first.Judgement.Defects) {
		t.Errorf("the second delivery: %+v\nwant the first's answer, repeated: %+v", second, first)
	}
	if rs := n.ListResults(inspection.Query{}); len(rs) != 1 || len(rs[0].Judgements) != 1 {
		t.Errorf("recorded: %+v, want one result with one judgement", rs)
	}
}

func TestDifferentImageUnderTheSameKeyIsAConflict(t *testing.T) {
	t.Parallel()
	n := testutil.SharedNode(t)
	good := n.GoodBoard(inspection.FormatPNG)
	c := newRawCamera(n, "cam-1", session)
	if a := c.deliver(good, 1, 1); a.Verdict != inspection.Pass {
		t.Fatalf("the good board is %v, want PASS", a.Verdict)
	}
	// Send a different image under the same frame key, twice. The conflict must be reported both times, but recorded
	// only once.
	for range 2 {
		a := c.deliver(testutil.WithImage(good, append(testutil.ImageBytes(good), 0)), 1, 2)
		if a.Verdict != inspection.Undetermined || a.Effective.Reason != inspection.ReasonConflict || !a.Recorded {
			t.Errorf("another image: %v, %q, recorded %v; want a recorded UNDETERMINED, FRAME_CONFLICT",
				a.Verdict, a.Effective.Reason, a.Recorded)
		}
	}
	a := c.deliver(good, 1, 3)
	c.close()
	if a.Verdict != inspection.Undetermined || !a.Repeated {
		t.Errorf("the first image again: %v, repeated %v; want UNDETERMINED, for nobody knows which one the part has",
			a.Verdict, a.Repeated)
	}
	rs := n.ListResults(inspection.Query{})
	if len(rs) != 1 || len(rs[0].Judgements) != 2 || rs[0].Judgements[1].Kind != inspection.JudgementDuplicate ||
		rs[0].Effective.Verdict != inspection.Undetermined {
		t.Errorf("recorded: %+v, want one UNDETERMINED result with the PASS and the duplicate", rs)
	}
}

func TestPoisonFrameIsKeptWithoutInference(t *testing.T) {
	t.Parallel()
	n := testutil.SharedNode(t)
	good := n.GoodBoard(inspection.FormatPNG)
	c := newRawCamera(n, "cam-1", session)
	if a := c.deliver(good, 1, 2); a.Verdict != inspection.Pass {
		t.Errorf("the second delivery without an answer is %v, want PASS: it is judged", a.Verdict)
	}
	a := c.deliver(good, 2, 3)
	c.close()
	if a.Verdict != inspection.Undetermined || a.Effective.Reason != inspection.ReasonPoison || !a.Recorded {
		t.Errorf("the third delivery: %v, %q, recorded %v; want a recorded UNDETERMINED, POISON",
			a.Verdict, a.Effective.Reason, a.Recorded)
	}
	n.WaitImageKept(a.ID)
	code, body := n.Get("/v1/results/" + string(a.ID) + "/image")
	if code != http.StatusOK || body != string(testutil.ImageBytes(good)) {
		t.Errorf("its image: status %d with %d bytes, want the %d that were sent",
			code, len(body), len(testutil.ImageBytes(good)))
	}
}

func TestAnnouncementsAndGapsAreRecorded(t *testing.T) {
	t.Parallel()
	n := testutil.SharedNode(t)
	c := newRawCamera(n, "cam-1", session)
	if a := c.deliver(n.GoodBoard(inspection.FormatPNG), 1, 1); a.Verdict != inspection.Pass {
		t.Fatalf("the good board is %v, want PASS", a.Verdict)
	}
	// Report that the camera gave its own FAIL verdict for two frames. The node has inspected frame 1, and will never
	// receive frame 2.
	for _, seq := range []uint64{1, 2} {
		c.send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Announced{Announced: &assayv1.Announced{
			Seq:     seq,
			Verdict: assayv1.Verdict_VERDICT_FAIL,
			Reason:  "DEADLINE",
			At:      timestamppb.Now(),
		}}})
		if got := c.receive().GetRecorded().GetAnnounced(); len(got) != 1 || got[0] != seq {
			t.Errorf("recorded announcements: %v, want %d", got, seq)
		}
	}
	c.send(&assayv1.InspectRequest{
		Message: &assayv1.InspectRequest_Dropped{
			Dropped: &assayv1.Dropped{FirstSeq: 3, LastSeq: 5, Reason: "QUEUE_FULL", At: timestamppb.Now()},
		},
	})
	if got := c.receive().GetRecorded().GetDropped(); len(got) != 1 || got[0] != 3 {
		t.Errorf("recorded drops: %v, want 3", got)
	}
	c.close()
	rs := n.ListResults(inspection.Query{Session: session})
	got := map[uint64]string{}
	for _, r := range rs {
		got[r.Frame.Key.Seq] = fmt.Sprintf("%v %v, %d announced",
			r.Effective.Verdict, r.Effective.Reason, len(r.Announced))
	}
	want := map[uint64]string{
		1: "FAIL DEADLINE, 1 announced",
		2: "FAIL DEADLINE, 1 announced",
		5: "UNDETERMINED SOURCE_GAP, 0 announced", // one result covers the dropped frames 3 to 5
	}
	for seq, w := range want {
		if got[seq] != w {
			t.Errorf("frame %d: %q, want %q", seq, got[seq], w)
		}
	}
	if len(rs) != len(want) {
		t.Errorf("got %d results, want %d", len(rs), len(want))
	}
	late := newRawCamera(n, c.key.Camera, session)
	if a := late.deliver(n.GoodBoard(inspection.FormatPNG), 3, 1); a.Effective.Reason != inspection.ReasonSourceGap {
		t.Errorf("a good frame of the gap came after all, and was answered %+v; want SOURCE_GAP", a.Effective)
	}
	late.close()
}

func TestUnknownRecipeIsRecordedAsUndetermined(t *testing.T) {
	t.Parallel()
	n := testutil.SharedNode(t)
	s := n.NewCamera("cam-1")
	f := n.Board(0, inspection.FormatPNG)
	f.Recipe = "borads"
	o := n.Judge(s, f)
	if o.Verdict != inspection.Undetermined || o.Reason != inspection.ReasonUnknownRecipe {
		t.Errorf("got %v, %q, want UNDETERMINED, UNKNOWN_RECIPE", o.Verdict, o.Reason)
	}
	rs := n.ListResults(inspection.Query{Recipe: "borads"})
	if len(rs) != 1 || rs[0].Effective.Reason != inspection.ReasonUnknownRecipe {
		t.Errorf("recorded: %+v, want one UNKNOWN_RECIPE under the name that the frame gave", rs)
	}
}

func TestSimulatedFramesAreExcludedByDefault(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t)
	s := n.NewCamera("cam-1")
	real := n.Board(0, inspection.FormatPNG)
	simulated := n.Board(1, inspection.FormatPNG)
	simulated.Simulated = true
	a := n.Judge(s, real)
	b := n.Judge(s, simulated)
	for _, c := range []struct {
		filter inspection.SimulatedFilter
		want   []inspection.ResultID
	}{
		{inspection.SimulatedExclude, []inspection.ResultID{a.Answer.ID}},
		{inspection.SimulatedOnly, []inspection.ResultID{b.Answer.ID}},
		{inspection.SimulatedInclude, []inspection.ResultID{a.Answer.ID, b.Answer.ID}},
	} {
		var got []inspection.ResultID
		for _, r := range n.ListResults(inspection.Query{Simulated: c.filter, Ascending: true}) {
			got = append(got, r.ID)
		}
		if fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("filter %d: got %v, want %v", c.filter, got, c.want)
		}
	}
	if st := n.Result(b.Answer.ID).Image.State; st != inspection.ImageEvicted {
		t.Errorf("the simulated image is %v, want shed", st)
	}
	var frames uint64
	s2 := n.Status()
	for _, count := range s2.GetFrames() {
		frames += count
	}
	if frames != 1 || s2.GetStorage().GetResults() != 1 {
		t.Errorf("status counts %d frames and %d results, want the line's one", frames, s2.GetStorage().GetResults())
	}
}
