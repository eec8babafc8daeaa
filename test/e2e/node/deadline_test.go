package node_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// A frame that misses its deadline gets the recipe's fallback verdict. If the model finishes later, its judgement is
// added to the result, but can only make the verdict stricter.
func TestMissedDeadlineFallsBackAndRecordsTheLateJudgement(t *testing.T) {
	t.Parallel()
	n := startWithLargeBoards(t)
	f := n.Board(0, inspection.FormatPNG)
	c := newRawCamera(n, "cam-1", session)
	answers := []inspection.Answer{c.deliverExpired(f, 1)}
	// Give each frame twice the budget of the one before. On a machine of any speed, one of them should then run out of
	// time in the middle of its inspection.
	for seq := uint64(2); seq < 10; seq++ {
		f.Budget = 10 * time.Millisecond << (seq - 2)
		answers = append(answers, c.deliver(f, seq, 1))
	}
	c.close()
	for i, a := range answers {
		late := a.Effective.Reason == inspection.ReasonDeadline || !a.Recorded
		if i < 2 && !late ||
			late && (a.Verdict != inspection.Review || a.Effective.Source != inspection.SourceFallback) {
			t.Errorf("frame %d: %v, %q by %v, recorded %v; want the fallback REVIEW, DEADLINE",
				i+1, a.Verdict, a.Effective.Reason, a.Effective.Source, a.Recorded)
		}
	}
	var r inspection.Result
	testutil.Eventually(t, "late evidence is there", func() error {
		for _, r = range n.ListResults(inspection.Query{Session: session}) {
			if len(r.Judgements) > 1 {
				return nil
			}
		}
		return errors.New("every result has one judgement")
	})
	first := r.Judgements[0]
	second := r.Judgements[1]
	if first.Source != inspection.SourceFallback || first.Reason != inspection.ReasonDeadline ||
		first.Kind != inspection.JudgementPrimary {
		t.Errorf("the first judgement: %v by %v, %q as %v; want the primary fallback, DEADLINE",
			first.Verdict, first.Source, first.Reason, first.Kind)
	}
	if second.Source != inspection.SourceModel || second.Kind != inspection.JudgementLate ||
		second.Verdict != inspection.Fail {
		t.Errorf("the second judgement: %v by %v as %v; want the model's FAIL, late",
			second.Verdict, second.Source, second.Kind)
	}
	if r.Effective.Verdict != inspection.Fail || r.Effective.Source != inspection.SourceModel {
		t.Errorf("effective is %+v, want the model's FAIL: late evidence hardens", r.Effective)
	}
}

// deliverExpired sends a frame whose deadline has already passed, and returns the answer.
func (c *rawCamera) deliverExpired(f inspection.Frame, seq uint64) inspection.Answer {
	c.t.Helper()
	return c.deliverWith(f, seq, 1, func(header *assayv1.FrameHeader) { header.Budget = durationpb.New(0) })
}

// startWithLargeBoards starts a node for boards of 4096 x 4096 px, which are slow to inspect. Every board has defects,
// and the recipe gives FAIL for any detection.
func startWithLargeBoards(t *testing.T) *testutil.Node {
	t.Helper()
	n := testutil.NewNode(t, testutil.WithBoardModel(t))
	cfg := synthetic.DefaultSeries(synthetic.SetTest)
	cfg.Products = 1
	cfg.GoodPercent = 0
	cfg.Spec.Width = 4096
	cfg.Spec.Height = 4096
	cfg.Spec.Defects = 40
	series, err := synthetic.NewSeries(cfg)
	testutil.NoError(t, err)
	n.Series = series
	n.WriteTemplates()
	n.WriteRecipe("boards.yaml",
		strings.Replace(testutil.BoardRecipe(testutil.Boards), "review_at: 0.3, reject_at: 0.49", "reject_at: 0.05", 1))
	n.Start().WaitReady()
	return n
}
