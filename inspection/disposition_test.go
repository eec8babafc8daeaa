package inspection

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// genRecordWithWithdrawals generates a frame record in which some dispositions withdraw an earlier disposition.
func genRecordWithWithdrawals() *rapid.Generator[frameRecord] {
	return rapid.Custom(func(t *rapid.T) frameRecord {
		k := genFrameRecord().Draw(t, "known")
		for i := range k.ds {
			k.ds[i].ID = strconv.Itoa(i)
			if i > 0 && rapid.IntRange(0, 2).Draw(t, "takes back") == 0 {
				k.ds[i].Kind = Withdrawn
				k.ds[i].Of = strconv.Itoa(rapid.IntRange(0, i-1).Draw(t, "of"))
			}
		}
		return k
	})
}

func TestWithdrawnDispositionHasNoEffect(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		k := genRecordWithWithdrawals().Draw(t, "known")
		if len(k.ds) == 0 {
			return
		}
		i := rapid.IntRange(0, len(k.ds)-1).Draw(t, "disposition")
		undo := Disposition{
			ID:   "undo",
			Kind: Withdrawn,
			Of:   k.ds[i].ID,
			At:   k.ds[rapid.IntRange(0, len(k.ds)-1).Draw(t, "when")].At,
		}
		undone := frameRecord{k.js, k.as, append(slices.Clone(k.ds), undo)}
		never := frameRecord{k.js, k.as, slices.Delete(slices.Clone(k.ds), i, i+1)}
		if got, want := undone.effective(), never.effective(); got != want {
			t.Fatalf("got %v with the disposition withdrawn, %v without it", got, want)
		}
		got, want := NeedsReview(
			undone.js,
			undone.as,
			undone.ds,
		), NeedsReview(
			never.js,
			never.as,
			never.ds,
		)
		if got != want {
			t.Fatalf("open: got %v with the disposition withdrawn, %v without it", got, want)
		}
		if got, want := ActiveDispositions(undone.ds), ActiveDispositions(never.ds); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
		again := append(undone.ds, Disposition{ID: "redo", Kind: Withdrawn, Of: "undo"})
		if got, want := ActiveDispositions(again), ActiveDispositions(k.ds); !slices.Equal(got, want) {
			t.Fatalf("the undo taken back: got %v, want %v", got, want)
		}
	})
}

func TestNeedsReview(t *testing.T) {
	one := []Judgement{model(Fail, Fail)}
	two := []Judgement{model(Fail, Fail, Review)}
	twice := []Judgement{model(Fail, Fail), model(Fail, Fail).as(JudgementLate)}
	for _, tt := range []struct {
		name string
		js   []Judgement
		ds   []Disposition
		want bool
	}{
		{"PASS", []Judgement{model(Pass)}, nil, false},
		{"nothing is known", nil, nil, true},
		{"nobody judged in time", []Judgement{fallback(Review)}, nil, true},
		{"nobody judged in time, a person did", []Judgement{fallback(Review)}, []Disposition{disposition(1, JudgedGood)}, false},
		{"a called defect", one, nil, true},
		{"it is real", one, []Disposition{disposition(1, RealDefect, 0, 1)}, false},
		{"it is a false call", one, []Disposition{disposition(1, FalseCall, 0, 1)}, false},
		{"one of two is real", two, []Disposition{disposition(1, RealDefect, 0, 1)}, true},
		{"both have a disposition", two, []Disposition{disposition(1, RealDefect, 0, 1), disposition(2, FalseCall, 0, 2)}, false},
		{"a late judgement has the defect too", twice, []Disposition{disposition(1, RealDefect, 0, 1)}, true},
		{"decided in both judgements", twice, []Disposition{disposition(1, RealDefect, 0, 1), disposition(1, RealDefect, 1, 1)}, false},
		{"a rejudgement's defect needs no disposition", []Judgement{model(Pass), model(Fail, Fail).as(JudgementRejudge)}, nil, false},
		{"held for an engineer", two, []Disposition{disposition(1, Inconclusive)}, false},
		{"judged bad", two, []Disposition{disposition(1, JudgedBad)}, false},
		{"a missed defect, and the called ones have no disposition", two, []Disposition{disposition(1, Escape)}, true},
		{"a missed defect of a good frame", []Judgement{model(Pass)}, []Disposition{disposition(1, Escape)}, false},
		{"a refused image whose defect was a false call", []Judgement{model(Fail, Fail).from(SourceRule)}, []Disposition{disposition(1, FalseCall, 0, 1)}, true},
	} {
		if got := NeedsReview(tt.js, nil, tt.ds); got != tt.want {
			t.Errorf("%s: got open %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestDispositionValidate(t *testing.T) {
	good := Disposition{ID: "a", Kind: FalseCall, DefectID: 1, Operator: "Li"}
	escape := Disposition{ID: "a", Kind: Escape, Operator: "Li", Class: "open", Box: Box{1, 2, 3, 4}}
	for _, d := range []Disposition{good, escape, {ID: "b", Kind: Withdrawn, Of: "a", Operator: "Li"}, {ID: "b", Kind: Escape, Operator: "Li"}} {
		if err := d.Validate(); err != nil {
			t.Errorf("%+v: got %v, want it taken", d, err)
		}
	}
	for _, c := range []struct {
		from   Disposition
		change func(*Disposition)
		want   string
	}{
		{good, func(d *Disposition) { d.Operator = "" }, "operator is empty"},
		{good, func(d *Disposition) { d.ID = "" }, "no id"},
		{good, func(d *Disposition) { d.Kind = "fine" }, `kind "fine"`},
		{good, func(d *Disposition) { d.Kind = JudgedGood }, "refers to no defect"},
		{good, func(d *Disposition) { d.Of = "b" }, "for no other kind"},
		{good, func(d *Disposition) { d.Box = escape.Box }, "has a box"},
		{good, func(d *Disposition) { d.Comment = strings.Repeat("x", MaxComment+1) }, "comment has 1001 bytes"},
		{good, func(d *Disposition) { d.Class = "a\nb" }, "class"},
		{escape, func(d *Disposition) { d.Kind = Withdrawn }, "for no other kind"},
		{escape, func(d *Disposition) { d.Box.X2 = 1 }, "no area"},
		{escape, func(d *Disposition) { d.Box.X2 = math.Inf(1) }, "no area"},
	} {
		d := c.from
		c.change(&d)
		if err := d.Validate(); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v, want ErrInvalid that says %q", d, err, c.want)
		}
	}
}

func TestAWrongLengthKeepsThePartsCalledDefects(t *testing.T) {
	j := model(Undetermined, Review).because(ReasonAlignment)
	j.Source = SourceRule
	if j.CallsDefect() {
		t.Error("a defect counts on a part that was not located")
	}
	j.Facts = &ImageFacts{Misshapen: true}
	r := Result{Judgements: []Judgement{j}, Effective: EffectiveVerdict{Verdict: Undetermined}}
	if !r.State().HasFinding() || !NeedsReview(r.Judgements, nil, nil) {
		t.Error("the defect does not wait for an operator")
	}
	r.Dispositions = []Disposition{disposition(1, FalseCall, 0, 1)}
	if r.State().HasFinding() || !NeedsReview(r.Judgements, nil, r.Dispositions) {
		t.Error("a false call must clear the defect, and leave the length to be decided")
	}
}
