package inspection

import (
	"testing"
	"time"
)

// model returns a model's judgement with verdict v. It has one called defect for each element of `called`, which gives
// that defect's verdict. Defect IDs start at 1.
func model(v Verdict, called ...Verdict) Judgement {
	j := Judgement{Verdict: v, Source: SourceModel}
	for i, c := range called {
		j.Defects = append(j.Defects, Defect{ID: i + 1, Called: true, Verdict: c})
	}
	if v != Pass {
		j.Reason = ReasonDefect
	}
	return j
}

func (j Judgement) as(k JudgementKind) Judgement {
	j.Kind = k
	return j
}

func (j Judgement) because(r Reason) Judgement {
	j.Reason = r
	return j
}

func (j Judgement) from(s Source) Judgement {
	j.Source = s
	return j
}

func fallback(v Verdict) Judgement {
	return Judgement{Verdict: v, Source: SourceFallback, Reason: ReasonDeadline}
}

func announcement(v Verdict, s Source) Announcement { return Announcement{Verdict: v, Source: s} }

func TestEffectiveEvidence(t *testing.T) {
	tests := []struct {
		name      string
		js        []Judgement
		announced []Announcement
		want      EffectiveVerdict
	}{
		{"nothing", nil, nil, EffectiveVerdict{}},
		{"only a rejudgement", []Judgement{model(Pass).as(JudgementRejudge)}, nil, EffectiveVerdict{}},
		{"a model's PASS", []Judgement{model(Pass)}, nil, EffectiveVerdict{Verdict: Pass, Source: SourceModel}},
		{
			"a model's PASS, announced",
			[]Judgement{model(Pass)},
			[]Announcement{announcement(Pass, SourceModel)},
			EffectiveVerdict{Verdict: Pass, Source: SourceModel},
		},
		{
			"a fallback's PASS",
			[]Judgement{fallback(Pass)},
			nil,
			EffectiveVerdict{Undetermined, SourceFallback, ReasonDeadline},
		},
		{
			"a rule's PASS",
			[]Judgement{model(Pass).from(SourceRule)},
			nil,
			EffectiveVerdict{Undetermined, SourceRule, ReasonNone},
		},
		{
			"a camera's PASS beside a model's REVIEW",
			[]Judgement{model(Review, Review)},
			[]Announcement{announcement(Pass, SourceCamera)},
			EffectiveVerdict{Verdict: Undetermined, Source: SourceCamera},
		},
		{
			"a PASS announced before the model said it",
			[]Judgement{fallback(Review), model(Pass).as(JudgementLate)},
			[]Announcement{announcement(Pass, SourceModel)},
			EffectiveVerdict{Verdict: Undetermined, Source: SourceModel},
		},
		{
			"a PASS that only a rejudgement said",
			[]Judgement{model(Pass).as(JudgementRejudge)},
			[]Announcement{announcement(Pass, SourceModel)},
			EffectiveVerdict{Verdict: Undetermined, Source: SourceModel},
		},
		{
			"a late FAIL hardens",
			[]Judgement{model(Pass), model(Fail, Fail).as(JudgementLate)},
			[]Announcement{announcement(Pass, SourceModel)},
			EffectiveVerdict{Fail, SourceModel, ReasonDefect},
		},
		{
			"a late PASS does not soften",
			[]Judgement{fallback(Review), model(Pass).as(JudgementLate)},
			[]Announcement{announcement(Review, SourceFallback)},
			EffectiveVerdict{Review, SourceFallback, ReasonDeadline},
		},
		{
			"a rejudgement's FAIL does not count",
			[]Judgement{model(Pass), model(Fail, Fail).as(JudgementRejudge)},
			nil,
			EffectiveVerdict{Verdict: Pass, Source: SourceModel},
		},
		{
			"a duplicate and a late judgement count",
			[]Judgement{
				model(Pass),
				model(Review, Review).as(JudgementDuplicate),
				fallback(Undetermined).as(JudgementLate),
			},
			nil,
			EffectiveVerdict{Undetermined, SourceFallback, ReasonDeadline},
		},
		{
			"the camera announced FAIL",
			[]Judgement{model(Pass).as(JudgementLate)},
			[]Announcement{announcement(Fail, SourceCamera)},
			EffectiveVerdict{Verdict: Fail, Source: SourceCamera},
		},
		{
			"PASS with a called defect",
			[]Judgement{model(Pass, Fail)},
			nil,
			EffectiveVerdict{Fail, SourceModel, ReasonNone},
		},
		{
			"no verdict at all",
			[]Judgement{model(Verdict(7))},
			nil,
			EffectiveVerdict{Undetermined, SourceModel, ReasonDefect},
		},
		{
			"an announcement of no verdict",
			[]Judgement{model(Pass)},
			[]Announcement{announcement(Verdict(7), SourceModel)},
			EffectiveVerdict{Undetermined, SourceModel, ReasonNone},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := Effective(tt.js, tt.announced, nil); got != tt.want {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}

// disposition returns a disposition of kind k, made s seconds after the tests' fixed start time. For a disposition
// about one defect, pass two more arguments: the judgement's index and the defect's ID.
func disposition(s int, k DispositionKind, jd ...int) Disposition {
	w := Disposition{Kind: k, At: epoch.Add(time.Duration(s) * time.Second)}
	if len(jd) == 2 {
		w.Judgement = jd[0]
		w.DefectID = jd[1]
	}
	return w
}

func TestEffectiveDispositions(t *testing.T) {
	one := []Judgement{model(Fail, Fail)}
	two := []Judgement{model(Fail, Fail, Review)}
	pass := []Judgement{model(Pass)}
	count := []Judgement{model(Fail, Review, Review).because(ReasonCount)}
	hard := []Judgement{model(Fail, Fail, Review, Review).because(ReasonCount)}
	told1 := []Announcement{announcement(Fail, SourceModel)}
	tests := []struct {
		name      string
		js        []Judgement
		announced []Announcement
		ds        []Disposition
		want      Verdict
		source    Source
	}{
		{"judged good", one, told1, []Disposition{disposition(1, JudgedGood)}, Pass, SourceOperator},
		{
			"judged good without any judgement",
			nil,
			nil,
			[]Disposition{disposition(1, JudgedGood)},
			Pass,
			SourceOperator,
		},
		{
			"judged good outlasts the late judgement",
			[]Judgement{model(Pass), model(Fail, Fail).as(JudgementLate)},
			nil,
			[]Disposition{disposition(1, JudgedGood)},
			Pass,
			SourceOperator,
		},
		{"judged bad", pass, nil, []Disposition{disposition(1, JudgedBad)}, Fail, SourceOperator},
		{"escape", pass, nil, []Disposition{disposition(1, Escape)}, Fail, SourceOperator},
		{
			"a real defect of a review",
			[]Judgement{model(Review, Review)},
			nil,
			[]Disposition{disposition(1, RealDefect, 0, 1)},
			Fail,
			SourceOperator,
		},
		{"inconclusive lifts PASS", pass, nil, []Disposition{disposition(1, Inconclusive)}, Review, SourceOperator},
		{"inconclusive leaves FAIL", one, nil, []Disposition{disposition(1, Inconclusive)}, Fail, SourceModel},
		{"a kind that nobody knows", one, nil, []Disposition{disposition(1, "fine")}, Fail, SourceModel},

		{
			"a count outlasts a false call on its worst defect",
			hard,
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Fail,
			SourceModel,
		},
		{
			"a count of false calls alone falls",
			hard,
			nil,
			[]Disposition{
				disposition(1, FalseCall, 0, 1),
				disposition(2, FalseCall, 0, 2),
				disposition(3, FalseCall, 0, 3),
			},
			Pass,
			SourceOperator,
		},
		{
			"the only defect is a false call",
			one,
			told1,
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Pass,
			SourceOperator,
		},
		{"one of two is a false call", two, told1, []Disposition{disposition(1, FalseCall, 0, 1)}, Review, SourceModel},
		{
			"the other of two is a false call",
			two,
			told1,
			[]Disposition{disposition(1, FalseCall, 0, 2)},
			Fail,
			SourceModel,
		},
		{
			"both are false calls",
			two,
			told1,
			[]Disposition{disposition(1, FalseCall, 0, 1), disposition(2, FalseCall, 0, 2)},
			Pass,
			SourceOperator,
		},
		{
			"failed by count, one false call",
			count,
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Fail,
			SourceModel,
		},
		{
			"failed by count, all false calls",
			count,
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 1), disposition(1, FalseCall, 0, 2)},
			Pass,
			SourceOperator,
		},
		{
			"a false call on a defect that is not there",
			one,
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 2), disposition(1, FalseCall, 5, 1)},
			Fail,
			SourceModel,
		},
		{
			"a false call in one of two judgements",
			[]Judgement{model(Fail, Fail), model(Fail, Fail).as(JudgementDuplicate)},
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Fail,
			SourceModel,
		},
		{
			"a false call in both",
			[]Judgement{model(Fail, Fail), model(Fail, Fail).as(JudgementDuplicate)},
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 1), disposition(1, FalseCall, 1, 1)},
			Pass,
			SourceOperator,
		},
		{
			"a rejudgement's defects need no disposition",
			[]Judgement{model(Fail, Fail), model(Fail, Fail).as(JudgementRejudge)},
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Pass,
			SourceOperator,
		},
		{
			"false calls in a rejudgement only",
			[]Judgement{model(Fail, Fail).as(JudgementRejudge)},
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Undetermined,
			SourceFallback,
		},

		{
			"UNDETERMINED and one false call",
			[]Judgement{model(Undetermined, Review)},
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Undetermined,
			SourceModel,
		},
		{
			"a refused image that failed by a defect",
			[]Judgement{model(Fail, Fail).from(SourceRule)},
			[]Announcement{announcement(Fail, SourceModel)},
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Fail,
			SourceModel,
		},
		{
			"the same, announced by nobody",
			[]Judgement{model(Fail, Fail).from(SourceRule)},
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Undetermined,
			SourceRule,
		},
		{
			"a fallback beside a false call",
			[]Judgement{fallback(Review), model(Fail, Fail).as(JudgementLate)},
			nil,
			[]Disposition{disposition(1, FalseCall, 1, 1)},
			Review,
			SourceFallback,
		},
		{
			"a fallback announced beside a false call",
			[]Judgement{model(Fail, Fail).as(JudgementLate)},
			[]Announcement{announcement(Review, SourceFallback)},
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Review,
			SourceFallback,
		},
		{
			"a camera's FAIL beside a false call",
			one,
			[]Announcement{announcement(Fail, SourceCamera)},
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Fail,
			SourceCamera,
		},
		{
			"announced harder than any judgement",
			[]Judgement{model(Review, Review)},
			told1,
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Fail,
			SourceModel,
		},
		{
			"a camera's PASS beside a false call",
			one,
			[]Announcement{announcement(Pass, SourceCamera)},
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Undetermined,
			SourceCamera,
		},
		{
			"a FAIL without defects",
			[]Judgement{model(Fail)},
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 1)},
			Fail,
			SourceModel,
		},

		{
			"false call, then real",
			one,
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 1), disposition(2, RealDefect, 0, 1)},
			Fail,
			SourceOperator,
		},
		{
			"real, then false call",
			one,
			nil,
			[]Disposition{disposition(1, RealDefect, 0, 1), disposition(2, FalseCall, 0, 1)},
			Pass,
			SourceOperator,
		},
		{
			"a clock that was set back orders nothing",
			one,
			nil,
			[]Disposition{disposition(2, FalseCall, 0, 1), disposition(1, RealDefect, 0, 1)},
			Fail,
			SourceOperator,
		},
		{
			"at the same time the later index wins",
			one,
			nil,
			[]Disposition{disposition(1, FalseCall, 0, 1), disposition(1, RealDefect, 0, 1)},
			Fail,
			SourceOperator,
		},
		{
			"judged good, then real",
			one,
			nil,
			[]Disposition{disposition(1, JudgedGood), disposition(2, RealDefect, 0, 1)},
			Fail,
			SourceOperator,
		},
		{
			"real, then judged good",
			one,
			nil,
			[]Disposition{disposition(1, RealDefect, 0, 1), disposition(2, JudgedGood)},
			Pass,
			SourceOperator,
		},
		{
			"judged good, then escape",
			pass,
			nil,
			[]Disposition{disposition(1, JudgedGood), disposition(2, Escape)},
			Fail,
			SourceOperator,
		},
		{
			"escape, then judged good",
			pass,
			nil,
			[]Disposition{disposition(1, Escape), disposition(2, JudgedGood)},
			Pass,
			SourceOperator,
		},
		{
			"judged good, then judged bad",
			pass,
			nil,
			[]Disposition{disposition(1, JudgedGood), disposition(2, JudgedBad)},
			Fail,
			SourceOperator,
		},
		{
			"judged bad, then judged good",
			one,
			nil,
			[]Disposition{disposition(1, JudgedBad), disposition(2, JudgedGood)},
			Pass,
			SourceOperator,
		},
		{
			"judged bad, then inconclusive",
			pass,
			nil,
			[]Disposition{disposition(1, JudgedBad), disposition(2, Inconclusive)},
			Review,
			SourceOperator,
		},
		{
			"judged good, then inconclusive",
			one,
			nil,
			[]Disposition{disposition(1, JudgedGood), disposition(2, Inconclusive)},
			Fail,
			SourceModel,
		},
		{
			"judged bad, then false call",
			one,
			nil,
			[]Disposition{disposition(1, JudgedBad), disposition(2, FalseCall, 0, 1)},
			Fail,
			SourceOperator,
		},
		{
			"escape, then false call",
			one,
			nil,
			[]Disposition{disposition(1, Escape), disposition(2, FalseCall, 0, 1)},
			Fail,
			SourceOperator,
		},
		{
			"inconclusive, then false call",
			one,
			nil,
			[]Disposition{disposition(1, Inconclusive), disposition(2, FalseCall, 0, 1)},
			Review,
			SourceOperator,
		},
		{
			"real, then inconclusive",
			one,
			nil,
			[]Disposition{disposition(1, RealDefect, 0, 1), disposition(2, Inconclusive)},
			Fail,
			SourceOperator,
		},
		{
			"escape, judged good, inconclusive",
			pass,
			nil,
			[]Disposition{disposition(1, Escape), disposition(2, JudgedGood), disposition(3, Inconclusive)},
			Fail,
			SourceOperator,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := Effective(tt.js, tt.announced, tt.ds); got.Verdict != tt.want || got.Source != tt.source {
				t.Errorf("got %v, want %v of %v", got, tt.want, tt.source)
			}
		})
	}
}

func TestEffectiveOfARefusedImage(t *testing.T) {
	r := boardRecipe()
	r.Image.MinMean = ptr(200)
	j := r.Judge(observationOf(at("short", 0.9))).Judgement(Job{Recipe: r}, "n1", nil, Timings{}, epoch)
	if got := Effective([]Judgement{j}, nil, nil); got.Verdict != Fail {
		t.Fatalf("a dark image with a short: got %v, want FAIL", got)
	}
	got := Effective([]Judgement{j}, nil, []Disposition{disposition(1, FalseCall, 0, 1)})
	if got.Verdict != Undetermined {
		t.Errorf("the short is a false call, the image stays dark: got %v, want UNDETERMINED", got)
	}
}
