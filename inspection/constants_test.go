package inspection

import "testing"

func TestWithholdKeepsWhatOtherToolsHaveFound(t *testing.T) {
	for other, want := range map[Verdict]Verdict{Pass: Undetermined, Review: Undetermined, Fail: Fail} {
		j := Judgement{Verdict: Fail, Source: SourceModel, Reason: ReasonDefect, Defects: []Defect{
			{ID: 1, Tool: "gauge", Called: true, Verdict: Fail},
			{ID: 2, Tool: "model", Called: other != Pass, Verdict: other},
		}}
		j.Withhold([]string{"gauge"}, "another camera")
		if got := Effective([]Judgement{j}, nil, nil).Verdict; got != want || len(j.Defects) != 1 {
			t.Errorf("beside %v: got %v with %v, want %v with the model's defect", other, got, j.Defects, want)
		}
		cleared := []Disposition{{Kind: FalseCall, DefectID: 1}}
		if got := Effective([]Judgement{j}, nil, cleared).Verdict; got != Undetermined {
			t.Errorf("beside %v: a false call gives %v, want UNDETERMINED", other, got)
		}
	}
}
