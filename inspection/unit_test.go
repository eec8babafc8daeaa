package inspection

import "testing"

func TestExamineUnits(t *testing.T) {
	r := boardRecipe()
	r.Views = []string{"top", "third"}
	r.ViewUnits = map[string]string{"third": "3"}
	r.Regions = []Region{
		{View: "top", Unit: "1", Polygon: square(0, 0, 200, 200)},
		{View: "top", Unit: "2", Polygon: square(200, 0, 400, 200)},
		{View: "top", Name: "rail", Polygon: square(0, 300, 400, 400)},
	}
	inFirst := observationOf(at("short", 0.9))
	truncated := inFirst
	truncated.TruncationScore = 0.8
	for name, c := range map[string]struct {
		top, third Observation
		ds         []Disposition // ds contains the reviewer's dispositions about the top view.
		change     func([]Result)
		good       string
	}{
		"no defect":        {top: observationOf(), third: observationOf(), good: "123"},
		"in a region":      {top: inFirst, third: observationOf(), good: "23"},
		"in a view":        {top: observationOf(), third: inFirst, good: "12"},
		"across two":       {top: observationOf(at("short", 0.9, 150, 10, 210, 20)), third: observationOf(), good: "3"},
		"on the rail":      {top: observationOf(at("short", 0.9, 10, 310, 20, 320)), third: observationOf()},
		"view missing":     {top: observationOf(), good: "12"},
		"list truncated":   {top: truncated, third: observationOf()},
		"confirmed":        {top: inFirst, third: observationOf(), ds: []Disposition{{Kind: RealDefect, DefectID: 1}}, good: "23"},
		"false call":       {top: inFirst, third: inFirst, ds: []Disposition{{Kind: FalseCall, DefectID: 1}}, good: "12"},
		"judged bad":       {top: inFirst, third: observationOf(), ds: []Disposition{{Kind: JudgedBad}}},
		"another revision": {top: inFirst, third: observationOf(), change: func(f []Result) { f[0].Judgements[0].Recipe.Digest = "x" }},
	} {
		var missing []string
		var frames []Result
		for i, o := range []Observation{c.top, c.third} {
			if o.View = r.Views[i]; !o.Completed {
				missing = append(missing, o.View)
				continue
			}
			ruling := r.Judge(o)
			f := Result{Frame: Frame{View: o.View}, Judgements: []Judgement{{Kind: JudgementPrimary, Recipe: r.Ref()}}}
			j := &f.Judgements[0]
			j.Verdict = ruling.Verdict
			j.Source = ruling.Source
			j.Reason = ruling.Reason
			j.Defects = ruling.Defects
			if i == 0 {
				f.Dispositions = c.ds
			}
			f.Effective = Effective(f.Judgements, nil, f.Dispositions)
			frames = append(frames, f)
		}
		if c.change != nil {
			c.change(frames)
		}
		good := ""
		for _, u := range r.ExamineUnits(frames, missing) {
			if u.Clean {
				good += u.Unit
			}
			if len(c.good) == 2 && len(frames) == 2 && u.Clean != (len(u.Classes) == 0) {
				t.Errorf("%s: got %+v, want a class on the bad unit only", name, u)
			}
		}
		if good != c.good {
			t.Errorf("%s: the good units are %q, want %q", name, good, c.good)
		}
	}
}
