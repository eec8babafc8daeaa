package pipeline

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestWhichImagesAreUrgent(t *testing.T) {
	defect := inspection.Judgement{
		Verdict: inspection.Fail,
		Source:  inspection.SourceModel,
		Defects: []inspection.Defect{{ID: 1, Called: true, Verdict: inspection.Fail}},
	}
	ejected := defect
	ejected.EjectOnly = true
	dark := defect
	dark.Source = inspection.SourceRule
	dark.Cause.Code = inspection.CauseTooDark
	fallback := func(reason inspection.Reason) inspection.Judgement {
		return inspection.Judgement{Verdict: inspection.Fail, Source: inspection.SourceFallback, Reason: reason}
	}
	for name, c := range map[string]struct {
		inspection.Judgement
		hasDefect, late bool
	}{
		"a defect":        {defect, true, false},
		"an ejected part": {ejected, false, false},
		"a dark image":    {dark, false, false},
		"no model":        {fallback(inspection.ReasonModelNotReady), false, false},
		"a deadline":      {fallback(inspection.ReasonDeadline), false, true},
		"a full queue":    {fallback(inspection.ReasonOverloaded), false, true},
	} {
		if hasDefect, late := hasDefectToReview(c.Judgement), missedItsTime(c.Judgement); hasDefect != c.hasDefect ||
			late != c.late {
			t.Errorf("%s: has a defect: %t, late: %t; want %t, %t", name, hasDefect, late, c.hasDefect, c.late)
		}
	}
}
