package inspection

import "testing"

// withMissingEdge returns a frame that has a missing edge at its upper left as defect 1, and the given further defects.
func withMissingEdge(r *Recipe, ds []Disposition, more ...Candidate) Result {
	ruling := r.Judge(observationOf(append(more, at("short", 0.99))...))
	ruling.Defects[0].Class = ClassEdgeNotFound
	for i := range more {
		ruling.Defects[i+1].Verdict = Review
	}
	j := Judgement{Kind: JudgementPrimary, Verdict: Fail, Source: SourceModel, Defects: ruling.Defects}
	return Result{Judgements: []Judgement{j}, Dispositions: ds, Effective: Effective([]Judgement{j}, nil, ds)}
}

func TestMissingEdgeConcernsOnlyItsOwnUnit(t *testing.T) {
	r := boardRecipe()
	r.Regions = []Region{{Unit: "1", Polygon: square(0, 0, 200, 200)}, {Unit: "2", Polygon: square(200, 0, 400, 200)}}
	f := withMissingEdge(r, []Disposition{{Kind: FalseCall, DefectID: 1}})
	if other, own := r.unitVerdict(f, "2"), r.unitVerdict(f, "1"); other != Pass || own != Undetermined {
		t.Errorf("got %v for the other unit and %v for its own, want PASS and UNDETERMINED", other, own)
	}
}

func TestClearedMissingEdgeHidesNoOtherDefect(t *testing.T) {
	cleared := []Disposition{{Kind: FalseCall, DefectID: 1}}
	f := withMissingEdge(boardRecipe(), cleared, at("short", 0.9, 300, 10, 320, 30))
	if !f.State().HasFinding() {
		t.Errorf("got %+v, want a finding for the defect that nobody has decided", f.State())
	}
}
