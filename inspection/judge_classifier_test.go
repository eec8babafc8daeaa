package inspection

import (
	"strings"
	"testing"
)

func TestJudgeAppliesMinIgnoredScore(t *testing.T) {
	for name, c := range map[string]struct {
		dust, scratch, short float64
		change               func(*Recipe)
		want                 Verdict
		called               string
	}{
		"likely good":      {0.5, 0.25, 0.25, nil, Pass, ""},
		"of unclear kind":  {0.44, 0.27, 0.29, nil, Review, "short"},
		"called already":   {0.02, 0.28, 0.7, nil, Fail, "short"},
		"below report_at":  {0.44, 0.29, 0.27, func(r *Recipe) { r.ReportAt = 0.3 }, Review, "scratch"},
		"a lower limit":    {0.44, 0.27, 0.29, func(r *Recipe) { r.MinIgnoredScore = 0.4 }, Pass, ""},
		"two are ignored":  {0.44, 0.27, 0.29, func(r *Recipe) { r.Classes["scratch"] = ClassRule{Ignore: true} }, Pass, ""},
		"none is ignored":  {0.44, 0.27, 0.29, func(r *Recipe) { r.Classes["dust"] = ClassRule{ReviewAt: 1, RejectAt: 1} }, Pass, ""},
		"an excluded tile": {0.44, 0.27, 0.29, func(r *Recipe) { r.Regions = []Region{{Exclude: true, Polygon: square(0, 0, 200, 200)}} }, Pass, ""},
	} {
		r := boardRecipe()
		r.MinIgnoredScore = 0.5
		if c.change != nil {
			c.change(r)
		}
		o := observationOf(at("dust", c.dust), at("scratch", c.scratch), at("short", c.short))
		o.Distributions = [][]Candidate{o.Candidates}
		got := r.Judge(o)
		called := ""
		for _, d := range (Judgement{Defects: got.Defects}).Called() {
			called += d.Class
		}
		if got.Verdict != c.want || called != c.called || len(got.Defects) > 3 {
			t.Errorf("%s: got %s with %+v, want %s with %q called", name, got.Verdict, got.Defects, c.want, c.called)
		}
		if (got.Verdict == Review) != strings.Contains(got.Detail, "min_ignored_score is 0.5") {
			t.Errorf("%s: the detail is %q", name, got.Detail)
		}
	}
}
