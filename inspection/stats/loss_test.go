package stats

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

func TestFrameLoss(t *testing.T) {
	crack := inspection.Defect{Class: "crack", Called: true, Verdict: inspection.Fail}
	oversize := crack
	oversize.Class = inspection.ClassAboveLimit
	oversize.Region = "bore"
	oversize.Value = &inspection.Value{Name: "diameter"}
	failed := func(cause inspection.ProblemCode, defects ...inspection.Defect) inspection.Judgement {
		return inspection.Judgement{Verdict: inspection.Fail, Cause: inspection.Problem{Code: cause}, Defects: defects}
	}
	late := inspection.Judgement{Verdict: inspection.Fail, Reason: inspection.ReasonOverloaded}
	passed := inspection.Judgement{Verdict: inspection.Pass, Source: inspection.SourceModel}
	for want, js := range map[Loss][]inspection.Judgement{
		"":                                {passed},
		"late":                            {late, passed},
		"defect:crack":                    {late, failed("", crack, oversize)},
		"value:above_limit bore/diameter": {failed(inspection.CauseCheckRefused, oversize)},
		"not_judged:TOO_DARK":             {failed(inspection.CauseTooDark, crack)},
		"not_judged:UNKNOWN_RECIPE":       {{Reason: inspection.ReasonUnknownRecipe}},
	} {
		r := inspection.Result{Judgements: js, Effective: inspection.Effective(js, nil, nil)}
		if got := FrameLoss(&r); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRunLossWithAMissingView(t *testing.T) {
	for _, c := range []struct {
		verdict        inspection.Verdict
		ofFrames, want Loss
	}{
		{inspection.Pass, "", "missing_view:bottom"},
		{inspection.Undetermined, "not_judged:SOURCE_GAP", "missing_view:bottom"},
		{inspection.Fail, "defect:crack", "defect:crack"},
	} {
		run := trace.Run{Ordinal: 1, Closed: true}
		run.Add(inspection.PartSpec{Views: []string{"top", "bottom"}}, "top", c.verdict)
		if got := RunLoss(&run, 0, c.ofFrames); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestReportByQuarterHour(t *testing.T) {
	first := time.Date(2026, 1, 1, 8, 0, 0, 0, time.UTC)
	second := first.Add(Step)
	sums := Sums{Rows: []Sum{{First: second, Last: second}, {First: first, Last: first}}}
	groups := Calendar{}.Report(Query{By: ByQuarterHour, From: first, To: first.Add(time.Hour)}, sums, first).Groups
	if len(groups) != 2 || !groups[0].To.Equal(second) || !groups[1].From.Equal(second) {
		t.Errorf("got %+v, want two quarter hours in order", groups)
	}
}
