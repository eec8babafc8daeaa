package inspection

import "testing"

func TestEjectOnlyKeepsOnlyFailedDefectsOutOfTheQueue(t *testing.T) {
	defects := []Defect{{ID: 1, Called: true, Verdict: Fail}, {ID: 2, Called: true, Verdict: Review}}
	failed := Judgement{Verdict: Fail, Source: SourceModel, Defects: defects}
	misshapen := Judgement{Verdict: Fail, Source: SourceRule, Defects: defects, Facts: &ImageFacts{Misshapen: true}}
	frozen := Judgement{Verdict: Fail, Source: SourceRule, Defects: defects, Facts: &ImageFacts{Repeated: true}}
	dark := Judgement{Verdict: Fail, Source: SourceRule, Defects: defects, Cause: Problem{Code: CauseTooDark}}
	doubtful := Judgement{Verdict: Review, Source: SourceModel, Defects: defects[1:]}
	fallback := Judgement{Verdict: Fail, Source: SourceFallback}
	dismissed := []Disposition{{ID: "a", Kind: FalseCall, DefectID: 1}, {ID: "b", Kind: FalseCall, DefectID: 2}}
	sentBy := func(s Source) []Announcement { return []Announcement{{Verdict: Fail, Source: s}} }
	for _, c := range []struct {
		name      string
		js        []Judgement
		announced []Announcement
		ds        []Disposition
		waits     bool
	}{
		{"a defect", []Judgement{failed}, sentBy(SourceModel), nil, false},
		{"a defect, judged twice", []Judgement{failed, failed}, nil, nil, false},
		{"a defect on a misshapen part", []Judgement{misshapen}, sentBy(SourceRule), nil, false},
		{"one of two defects confirmed", []Judgement{failed}, nil, []Disposition{{Kind: RealDefect, DefectID: 1}}, false},
		{"the milder defect dismissed", []Judgement{failed}, nil, dismissed[1:], false},
		{"the failing defect dismissed", []Judgement{failed}, nil, dismissed[:1], true},
		{"only the wrong shape left", []Judgement{misshapen}, nil, dismissed, true},
		{"REVIEW", []Judgement{doubtful}, nil, nil, true},
		{"UNDETERMINED", []Judgement{{Verdict: Undetermined, Source: SourceRule}}, nil, nil, true},
		{"a defect in a dark image", []Judgement{dark}, nil, nil, true},
		{"a frozen camera", []Judgement{frozen}, nil, nil, true},
		{"a fallback", []Judgement{fallback}, nil, nil, true},
		{"a fallback and a late defect", []Judgement{fallback, failed}, nil, nil, true},
		{"an announced fallback", []Judgement{failed}, sentBy(SourceFallback), nil, true},
		{"the camera's fallback", []Judgement{failed}, sentBy(SourceCamera), nil, true},
		{"no judgement", nil, sentBy(SourceModel), nil, true},
		{"a hold", []Judgement{failed}, nil, []Disposition{{ID: HoldID("c"), Kind: Contained}}, true},
		{"a spot check", []Judgement{{Verdict: Pass, Source: SourceModel, SpotCheck: true}}, nil, nil, true},
		{"a later spot check", []Judgement{failed, {Kind: JudgementRejudge, SpotCheck: true}}, nil, nil, true},
	} {
		verdict := Effective(c.js, c.announced, c.ds)
		for recipe, want := range map[*Recipe]bool{nil: true, {}: true, {EjectOnly: true}: c.waits} {
			for i := range c.js {
				c.js[i].EjectOnly = recipe.SkipsReview(&c.js[i])
			}
			if got := NeedsReview(c.js, c.announced, c.ds); got != want {
				t.Errorf("%s: NeedsReview = %t, want %t", c.name, got, want)
			}
			if got := Effective(c.js, c.announced, c.ds); got != verdict {
				t.Errorf("%s: the verdict changed from %v to %v", c.name, verdict, got)
			}
		}
	}
}

func TestEjectingWithoutALimitForTheLightIsWarnedOf(t *testing.T) {
	for _, c := range []struct {
		recipe   Recipe
		warnings int
	}{
		{Recipe{}, 0},
		{Recipe{EjectOnly: true}, 1},
		{Recipe{EjectOnly: true, Image: ImageLimits{MinMean: new(0.0), MaxMean: new(200.0)}}, 1},
		{Recipe{EjectOnly: true, Image: ImageLimits{MinMean: new(90.0)}}, 0},
	} {
		if got := c.recipe.EjectWarnings(); len(got) != c.warnings || len(c.recipe.Risks()) > 0 {
			t.Errorf("%+v: got %v, want %d warnings and no risk", c.recipe.Image, got, c.warnings)
		}
	}
}
