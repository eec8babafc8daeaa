package thresholds

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/plant/draft"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// fakeLine is an in-memory fake of both the recipe catalog and the result store.
type fakeLine struct {
	texts   []string // texts contains the YAML of each recipe revision, starting with revision 1.
	model   inspection.ModelRef
	parts   [][]inspection.Result
	applied []inspection.RecipeChange
}

func (l *fakeLine) revise(format string, args ...any) *fakeLine {
	l.texts = append(l.texts,
		"name: r\nmodel: m\nbudget: 1s\nimage: {size: [100, 100]}\n"+fmt.Sprintf(format, args...)+"\n")
	return l
}

func (l *fakeLine) Recipe(_ context.Context, _ string, revision int) (inspection.RecipeStatus, string, error) {
	if revision == 0 {
		revision = len(l.texts)
	}
	r := must(recipe.Parse("", []byte(l.texts[revision-1]), nil))
	r.Revision = revision
	return inspection.RecipeStatus{Recipe: r, Model: l.model, Ready: true}, l.texts[revision-1], nil
}

func (l *fakeLine) Resolve(string) (*inspection.Recipe, inspection.ModelRef, error) {
	st, _, err := l.Recipe(context.Background(), "", 0)
	return st.Recipe, l.model, err
}

func (*fakeLine) RecipeHistory(string) ([]inspection.ConfigRevision, error) { return nil, nil }

func (l *fakeLine) ApplyRecipe(_ context.Context, c inspection.RecipeChange) (inspection.ConfigRevision, bool, error) {
	l.applied = append(l.applied, c)
	return inspection.ConfigRevision{Number: c.Base + 1}, true, nil
}

func (l *fakeLine) EachRun(
	_ context.Context,
	_ trace.RunQuery,
	visit func(trace.Run, []inspection.Result) bool,
) error {
	for _, frames := range slices.Backward(l.parts) {
		if !visit(trace.Run{Complete: true}, frames) {
			break
		}
	}
	return nil
}

func (l *fakeLine) DecidedResults(
	_ context.Context,
	_ string,
	v inspection.Verdict,
	_ int,
) ([]inspection.Result, error) {
	return slices.DeleteFunc(slices.Concat(l.parts...), func(r inspection.Result) bool {
		return len(r.Dispositions) == 0 || r.Effective.Verdict != v
	}), nil
}

type candidates = []inspection.Candidate

func at(class string, score, x float64) inspection.Candidate {
	return inspection.Candidate{Class: class, Score: score, Box: inspection.Box{X1: x, X2: x + 5, Y2: 5}}
}

func (l *fakeLine) judge(found candidates, decisions ...inspection.Disposition) inspection.Result {
	r, _, _ := l.Resolve("")
	facts := &inspection.ImageFacts{Width: 100, Height: 100}
	ruling := r.Judge(inspection.Observation{Completed: true, Facts: facts, Candidates: found})
	js := []inspection.Judgement{{
		Verdict: ruling.Verdict,
		Source:  ruling.Source,
		Defects: ruling.Defects,
		Facts:   facts,
		Model:   l.model,
		Recipe:  refOf(r),
	}}
	return inspection.Result{
		Judgements:   js,
		Dispositions: decisions,
		Effective:    inspection.Effective(js, nil, decisions),
	}
}

func (l *fakeLine) add(frames ...inspection.Result) { l.parts = append(l.parts, frames) }

func (l *fakeLine) report(class string, last int) ScoreReport {
	return l.reportBy(New(Deps{Parts: l, Catalog: l}), class, last)
}

// reportBy returns the service's report on the active revision. If class is not empty, it keeps only that class.
func (l *fakeLine) reportBy(s *Service, class string, last int) ScoreReport {
	active, _, _ := l.Recipe(context.Background(), "", 0)
	v := draft.ResolvedRecipe{Recipe: active.Recipe, Model: active.Model}
	report := must(s.ScoresWith(context.Background(), trace.RunQuery{Limit: last}, v, nil))
	report.Classes = slices.DeleteFunc(
		report.Classes,
		func(c ClassScores) bool { return class != "" && c.Class != class },
	)
	return report
}

var (
	good = inspection.Disposition{ID: "g", Kind: inspection.JudgedGood}
	bad  = inspection.Disposition{Kind: inspection.JudgedBad}
)

// Assay forecasts the effect of new thresholds from stored scores, without running the model again. The forecast must
// match the verdict of a real inspection with those thresholds.
func TestForecastMatchesRecipeJudge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := func(from, to int) int { return rapid.IntRange(from, to).Draw(t, "n") }
		text := fmt.Sprintf(`max_candidates: %d
max_defects: %d
regions: [{name: x, kind: exclude, polygon: [[0, 0], [20, 0], [20, 20], [0, 20]]}]
classes: {a: {review_at: 0.4, reject_at: 0.9, max_count: 2}, dust: {ignore: true}, "*": {review_at: %%g, reject_at: %%g, max_count: %d}}`,
			n(0, 8), n(1, 4), n(1, 3))
		l := new(fakeLine).revise(text, 0.5, 0.8)
		review := n(1, 10)
		to := inspection.Thresholds{ReviewAt: float64(review) / 10, RejectAt: float64(n(review, 10)) / 10}
		next := new(fakeLine).revise(text, to.ReviewAt, to.RejectAt)
		want := inspection.Pass
		var frames []inspection.Result
		for range n(1, 2) {
			var found candidates
			for range n(0, 8) {
				found = append(found,
					at([]string{"b", "a", "c", "dust"}[n(0, 3)], float64(n(0, 10))/10, float64(10*n(1, 9))))
			}
			frames = append(frames, l.judge(found))
			want = inspection.Strictest(want, next.judge(found).Effective.Verdict)
		}
		l.add(frames...)
		p := l.report("*", 0).Classes[0].Parts[0]
		if got := p.Verdict(to); got != want && (to.ReviewAt >= p.Floor || got.StricterThan(want)) {
			t.Fatalf("%+v at %v: got %s, want %s", p, to, got, want)
		}
	})
}

func TestTruthAndDefectScore(t *testing.T) {
	l := new(fakeLine).revise("classes: {a: {review_at: 0.5}, b: {review_at: 0.5}}")
	two := candidates{at("a", 0.9, 0), at("a", 0.6, 50)}
	low := candidates{at("a", 0.4, 0), at("a", 0.3, 50)}
	on := func(id int, kind inspection.DispositionKind) inspection.Disposition {
		return inspection.Disposition{Kind: kind, DefectID: id}
	}
	escape := func(x float64) inspection.Disposition {
		return inspection.Disposition{Kind: inspection.Escape, Class: "a", Box: at("", 0, x).Box}
	}
	check := func(what, want string, frames ...inspection.Result) {
		l.add(frames...)
		p := l.report("a", 1).Classes[0].Parts[0]
		if got := fmt.Sprint(p.Truth, " ", p.DefectScore, p.Missed(inspection.Thresholds{ReviewAt: 0.7})); got != want {
			t.Errorf("%s: got %s, want %s (truth, score, missed at 0.7)", what, got, want)
		}
	}
	const undecided = "undecided -1 false"
	check("unseen PASS", undecided, l.judge(low))
	check("half decided", undecided, l.judge(two, on(1, inspection.FalseCall)))
	check("one view waits", undecided, l.judge(two, good), l.judge(two))
	check("bulk good", undecided, l.judge(two, inspection.Disposition{Kind: inspection.JudgedGood, Bulk: "x"}))
	check("bulk bad", undecided, l.judge(two, inspection.Disposition{Kind: inspection.JudgedBad, Bulk: "x"}))
	check("withdrawn", undecided, l.judge(two, good, inspection.Disposition{Kind: inspection.Withdrawn, Of: "g"}))
	check("good", "good -1 false", l.judge(two, good), l.judge(low))
	check("corrected", "good -1 false", l.judge(two, on(1, inspection.RealDefect), good))
	check("bad", "defective 0.9 false", l.judge(two, bad))
	check("beside a false call",
		"defective 0.6 true", l.judge(two, on(1, inspection.FalseCall), on(2, inspection.RealDefect)))
	check("escape", "defective 0.3 true", l.judge(low, escape(52)))
	check("escape without a candidate", "defective -1 true", l.judge(low, escape(80)))
	check("unknown class", "other_defect -1 true", l.judge(low, bad))
	check("other class", "other_defect -1 false", l.judge(candidates{at("b", 0.6, 0)}, bad))
}

func TestScoresCountsSkippedParts(t *testing.T) {
	l := new(fakeLine).revise("classes: {a: {review_at: 0.5}}")
	l.add(l.judge(nil))
	l.model.Digest = "next"
	l.add(l.revise("tiling: {size: [64, 64], overlap: 8}\nclasses: {a: {review_at: 0.5}}").judge(nil))
	l.add(l.revise("report_at: 0.4\nclasses: {a: {review_at: 0.5}}").judge(candidates{at("a", 0.35, 0)}))
	l.add(l.judge(nil), inspection.Result{})
	r := l.revise("classes: {a: {review_at: 0.3}}").report("", 0)
	if o := r.Classes[0].Current; r.Parts != 4 || r.OtherModel != 1 || r.OtherSettings != 1 || r.NotJudged != 1 ||
		o.Unknown != 1 || o.Pass != 0 {
		t.Errorf("got %+v, want one part for each reason, and one unknown", r)
	}
}

func TestProposal(t *testing.T) {
	few := []float64{0.53, 0.58, 0.61, 0.7, 0.75}
	many := slices.Repeat([]float64{0.7}, 30)
	for _, c := range []struct {
		what, want           string
		good, bad, undecided []float64
	}{
		{"too few", "", nil, few[1:], nil},
		{"the example of docs/how-to/teach.md", "{0.5 0.58}", []float64{0.51, 0.56}, few, nil},
		{"a good part scores highest", "{0.5 2}", []float64{0.8}, few, nil},
		{"an escape", "{0.41 0.5}", nil, append([]float64{0.43}, few...), nil},
		{"too few to raise", "{0.5 0.68}", []float64{0.55}, many[1:], nil},
		{"raised", "{0.57 0.68}", []float64{0.55}, many, nil},
		{"an undecided part stays called", "{0.5 0.68}", []float64{0.55}, many, []float64{0.54}},
	} {
		l := new(fakeLine).revise("classes: {a: {review_at: 0.5}}")
		add := func(scores []float64, decisions ...inspection.Disposition) {
			for _, s := range scores {
				l.add(l.judge(candidates{at("a", s, 0)}, decisions...))
			}
		}
		add(c.good, good)
		add(c.bad, bad)
		add(c.undecided)
		got := ""
		p := l.report("a", 0).Classes[0].Proposal
		if p != nil {
			got = fmt.Sprint(p.Thresholds)
		}
		if got != c.want || p != nil && p.Missed+p.FalseRejects+p.UndecidedReleased > 0 {
			t.Errorf("%s: got %+v, want %s", c.what, p, c.want)
		}
	}
}

func TestProposalForATaughtModelFollowsTheReviewShare(t *testing.T) {
	many := func(score float64) []float64 { return slices.Repeat([]float64{score}, 30) }
	for _, c := range []struct {
		what, key            string
		want                 float64
		good, bad, undecided []float64
	}{
		{"the default", "", 0.39, nil, nil, nil},
		{"a stated share", "review_share: 20%", 0.37, nil, nil, nil},
		{"called defects do not lift it", "", 0.39, []float64{0.55}, many(0.9), nil},
		{"false calls raise it", "", 0.6, many(0.6), nil, nil},
		{"but not over a defect", "", 0.55, many(0.6), []float64{0.57}, nil},
		{"an undecided burst does not", "", 0.5, nil, nil, many(0.9)},
	} {
		l := new(fakeLine).revise("report_at: 0.1\nclasses: {a: {review_at: 0.5}}\n%s", c.key)
		add := func(scores []float64, decisions ...inspection.Disposition) {
			for _, s := range scores {
				l.add(l.judge(candidates{at("a", s, 0)}, decisions...))
			}
		}
		for i := range 100 {
			add([]float64{0.3 + float64(i)/1000})
		}
		add(c.good, good)
		add(c.bad, bad)
		add(c.undecided)
		s := New(Deps{Parts: l, Catalog: l, IsTaught: func(inspection.ModelSelector) bool { return true }})
		p := l.reportBy(s, "a", 0).Classes[0].Proposal
		if p == nil || p.ReviewAt != c.want {
			t.Errorf("%s: got %+v, want review_at %g", c.what, p, c.want)
		}
	}
}

func TestOutcomes(t *testing.T) {
	var file struct {
		Parts    []inspection.ScoredPart
		Outcomes []Outcome
	}
	if err := json.Unmarshal(must(os.ReadFile("testdata/outcomes.json")), &file); err != nil {
		t.Fatal(err)
	}
	now := file.Outcomes[0].Thresholds
	for _, want := range file.Outcomes {
		if got := outcome(file.Parts, now, want.Thresholds); got != want {
			t.Errorf("got %+v\nwant %+v", got, want)
		}
	}
}

func TestScoresOfEachTool(t *testing.T) {
	l := &fakeLine{model: inspection.ModelRef{Name: "m+n", Version: "1+1", Digest: "d+e"}}
	l.texts = []string{`name: r
budget: 1s
image: {size: [100, 100]}
regions: [{name: left, tool: x, box: [0, 0, 50, 50]}, {name: right, tool: y, box: [50, 0, 100, 50]}]
tools:
  x: {model: m, classes: {a: {review_at: 0.5}, pin: {expect: 1}}}
  y: {model: n, classes: {a: {review_at: 0.7}}}
`}
	r, _, _ := l.Resolve("")
	add := func(left, right candidates, decisions ...inspection.Disposition) {
		o := inspection.Observation{Completed: true, Facts: &inspection.ImageFacts{Width: 100, Height: 100}}
		o.Regions = map[string]inspection.Observation{
			"left":  {Completed: true, Candidates: left},
			"right": {Completed: true, Candidates: right},
		}
		job := inspection.Job{Recipe: r, Model: l.model}
		js := []inspection.Judgement{r.Judge(o).Judgement(job, "", o.Facts, inspection.Timings{}, time.Time{})}
		l.add(inspection.Result{
			Judgements:   js,
			Dispositions: decisions,
			Effective:    inspection.Effective(js, nil, decisions),
		})
	}
	add(candidates{at("pin", 0.9, 10), at("a", 0.2, 20)}, candidates{at("a", 0.8, 60)}, bad)
	add(candidates{at("a", 0.3, 20)}, candidates{at("a", 0.4, 60)}) // This part lacks the required pin.

	var got []string
	for _, c := range l.report("", 0).Classes {
		for _, p := range c.Parts {
			got = append(got, fmt.Sprintf("%s %g %v %s", c.Class, p.Score, p.Others, p.Truth))
		}
		if confirmed := c.WeakestConfirmed != nil; confirmed != (c.Class == "y/a") {
			t.Errorf("%s has the confirmed defect %v", c.Class, c.WeakestConfirmed)
		}
	}
	want := []string{
		"x/a 0.3 FAIL undecided", "x/a 0.2 REVIEW other_defect",
		"y/a 0.4 FAIL undecided", "y/a 0.8 PASS defective",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestScoresUnderAnotherTemplateOfALocatedPartDoNotCount(t *testing.T) {
	with := func(digest string) *inspection.Recipe {
		templates := map[string]inspection.Template{"part": {Digest: digest}}
		return &inspection.Recipe{
			Reference: inspection.ReferenceSpec{Align: inspection.AlignRigid, Templates: templates},
		}
	}
	if !sameInput(with("a"), with("a"), "") || sameInput(with("a"), with("b"), "") {
		t.Error("a frame that names no template must be compared by the only one")
	}
}

func TestEscapeRateNeedsSpotChecks(t *testing.T) {
	l := new(fakeLine)
	// Record defects first without spot checks, and then with one passed part in four spot-checked. The escape rate can
	// be estimated only for the second period.
	for _, share := range []string{"none", "1/4"} {
		l.revise("classes: {a: {review_at: 0.5}}\nspot_check: %s", share)
		for range 6 {
			l.add(l.judge(candidates{at("a", 0.9, 0)}, bad))
		}
	}
	if got := l.report("a", 0).Classes[0].Current.Escapes; got.Of != 0 {
		t.Errorf("from calls alone: got %+v, want an unknown rate", got)
	}
	check := l.judge(nil, bad)
	check.Judgements[0].SpotCheck = true
	check.Judgements[0].SpotCheckChance = 0.25
	l.add(check)
	if got := l.report("a", 0).Classes[0].Current.Escapes; got.Value != 0.4 {
		t.Errorf("got %+v, want 4 escapes beside 6 calls", got)
	}
}
