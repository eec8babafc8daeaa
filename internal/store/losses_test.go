package store_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// lostFrames lists the frames' sequence numbers for each reason, as in "[6 5]".
type lostFrames map[stats.Loss]string

func wantLosses(t *testing.T, s *store.Store, want lostFrames) {
	t.Helper()
	wantLossesBy(t, s, stats.ByReason, want)
}

func wantLossesBy(t *testing.T, s *store.Store, by stats.Dimension, want lostFrames) {
	t.Helper()
	got := lostFrames{}
	for _, g := range report(t.Context(), t, s, stats.Query{By: by}).Groups {
		var seqs []uint64
		for q, more := (trace.RunQuery{Line: "L1", Limit: 2}), true; more; more = q.Cursor != "" {
			page, err := s.ListLostParts(t.Context(), q, g.Reason, by == stats.ByNamedReason)
			noError(t, err)
			for _, r := range page.Results {
				seqs = append(seqs, r.Frame.Key.Seq)
			}
			q.Cursor = page.Next
		}
		if got[g.Reason] = fmt.Sprint(seqs); g.Lost != int64(len(seqs)) {
			t.Errorf("%s: got the count %d for the frames %v", g.Reason, g.Lost, seqs)
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("got the losses %v, want %v", got, want)
	}
}

func TestLossesOfAShift(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	recordShift(t, s)
	decide(t, s, 1, inspection.Inconclusive)
	wantLosses(t, s, lostFrames{"defect:short": "[6 5 4]", "judged_bad": "[3]", "held": "[1]"})
}

func TestLossOfSeveralViewsIsCountedOnce(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	for i, v := range []inspection.Verdict{inspection.Undetermined, inspection.Review, inspection.Pass} {
		e := storetest.Entry(uint64(i+1), v)
		e.Part.Views = []string{"top", "side", "bottom"}
		e.Frame.Serial = "SN0001"
		e.Frame.View = e.Part.Views[i]
		wantLosses(t, s, lostFrames{})
		record(t, s, e)
	}
	wantLosses(t, s, lostFrames{"defect:short": "[2]"})
}

func TestLossTakesTheClassThatAnOperatorNames(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	recordView := func(seq uint64, view string) {
		e := storetest.Entry(seq, inspection.Fail)
		e.Part.Views = []string{"top", "bottom"}
		e.Frame.Serial = "SN0001"
		e.Frame.View = view
		record(t, s, e)
	}
	// The operator names the defect before the part's second image arrives.
	recordView(1, "top")
	_, err := s.Dispose(t.Context(), storetest.Key(1).ID(),
		inspection.Disposition{ID: "name", Kind: inspection.RealDefect, DefectID: 1, Class: "污渍", Operator: "Wang"})
	noError(t, err)
	recordView(2, "bottom")
	record(t, s, storetest.Entry(3, inspection.Fail))
	wantLossesBy(t, s, stats.ByNamedReason, lostFrames{"defect:污渍": "[1]", "defect:short": "[3]"})
	wantLosses(t, s, lostFrames{"defect:short": "[3 1]"})

	decideFrame(t, s, 1, "withdrawn", "name")
	wantLossesBy(t, s, stats.ByNamedReason, lostFrames{"defect:short": "[3 1]"})
}

func TestLossEndsWhenALateImageIsSentAgain(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	record(t, s, storetest.Entry(1, inspection.Undetermined))
	wantLosses(t, s, lostFrames{"late": "[1]"})
	again := storetest.Entry(2, inspection.Pass)
	again.Frame.Serial = "SN0001"
	record(t, s, again)
	wantLosses(t, s, lostFrames{})
	outcomes, err := s.LastOutcomes(t.Context(), trace.RunQuery{Limit: 10})
	if err != nil || len(outcomes) != 1 || outcomes[0].NotJudged {
		t.Errorf("got %+v, %v; want one judged run", outcomes, err)
	}
}

// observeLight answers n frames of one camera. Their judgements have the given detail.
func observeLight(s *store.Store, n int, note string) {
	e := storetest.Entry(1, inspection.Pass)
	e.Judgement.LightingNote = note
	for range n {
		s.ObserveAnswer(
			inspection.Job{Frame: *e.Frame, Received: time.Now()},
			inspection.Answer{Judgement: *e.Judgement},
		)
	}
}

const darkerLight = "lighting differs: 27 % darker than the training images"

func TestChangeOfLightIsRecordedOnce(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	for _, step := range []struct {
		normal, darker int
		want           int64
	}{{0, 10, 0}, {0, 1, 1}, {19, 30, 1}, {20, 11, 2}} {
		observeLight(s, step.normal, "")
		observeLight(s, step.darker, darkerLight)
		noError(t, s.FlushAnswerTimes(t.Context()))
		got, err := s.NumberForTest(t.Context(), "SELECT coalesce(sum(changes), 0) FROM stats_lighting")
		if err != nil || got != step.want {
			t.Errorf("after %+v: got %d changes, %v", step, got, err)
		}
	}
}
