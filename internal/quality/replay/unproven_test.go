package replay

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func onlyAnIndependentDefectProves(t *testing.T, p *plant) {
	s := p.service("a")
	p.work(s)
	active := inspection.RecipeStatus{
		Recipe: &inspection.Recipe{Name: "boards", Digest: "active"},
		Model:  activeSide.Model,
	}
	call := item(inspection.TestDefect, "call FAIL FAIL")
	call.Result = "call"
	sample := item(inspection.TestDefect, "sample FAIL REVIEW")
	for _, it := range []inspection.TestItem{call, item(inspection.TestDefect, "draft-only FAIL PASS"), sample} {
		r, err := s.Run(t.Context(), request(it))
		must(t, err)
		proven, err := s.provenByReplay(t.Context(), active, "")
		must(t, err)
		if kept := p.wait(s, r.ID, Done).Kept; proven != (it.ID == sample.ID) || kept != proven {
			t.Errorf("%s: proven is %t, and kept %t", it.ID, proven, kept)
		}
	}

	e := storetest.Entry(1, inspection.Fail)
	e.Frame.Recipe = "boards"
	e.Frame.Serial = "MASTER"
	e.Judgement.Model = active.Model
	e.Judgement.Defects = []inspection.Defect{{ID: 1, Class: "crack", Called: true, Verdict: inspection.Fail}}
	active.Recipe.Model.Name = "m"
	active.Recipe.Classes = map[string]inspection.ClassRule{"*": {}}
	must(t, s.deps.Store.Commit(t.Context(), []inspection.Entry{e}))
	for _, bad := range []bool{false, true} {
		active.Recipe.Challenge = &inspection.Challenge{Parts: []inspection.ChallengePart{{Serial: "MASTER", Bad: bad}}}
		if proven, err := s.provenByChallengePart(t.Context(), active, ""); err != nil || proven != bad {
			t.Errorf("a call on a master with bad = %t: got %t, %v", bad, proven, err)
		}
	}
}

func TestEscapeRateCountsOnlyIndependentUnlearnedDefects(t *testing.T) {
	var sum reportBuilder
	for _, im := range []ReplayImage{
		{}, {Independent: true}, {Independent: true, Learned: true}, {Independent: true, Fitted: true},
	} {
		im.State = ImageSame
		im.Truth = inspection.TruthDefective
		im.Draft = &inspection.Judgement{Verdict: inspection.Pass}
		sum.add(im)
	}
	if got := sum.report().All.Draft; got.Escapes != stats.RateOf(1, 1) || got.Missed != 4 || sum.Fitted != 1 {
		t.Errorf("got %+v, want one defect in the rate, and four for the gate", got)
	}
}

func TestAnotherToolsFindProvesNoModel(t *testing.T) {
	im := ReplayImage{Independent: true}
	if j := failing("diameter"); im.proves(j, "surface") || !im.proves(j, "across") {
		t.Error("a gauge's call must prove the gauge, and not the model beside it")
	}
}
