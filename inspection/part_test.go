package inspection

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var partViews = []string{"top", "bottom", "side"}

// genFrames draws frames of one run: what their views are, and their verdicts.
func genFrames() *rapid.Generator[[]ViewTally] {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) ViewTally {
		f := ViewTally{View: rapid.SampledFrom(partViews).Draw(t, "view")}
		f.Frames[genVerdict().Draw(t, "verdict")] = 1
		return f
	}), 0, 6)
}

func partFromFrames(spec PartSpec, frames []ViewTally) *Part {
	p := &Part{}
	for _, f := range frames {
		p.Add(spec, f.View, f.Verdict())
	}
	return p
}

func TestPartHasItsStrictestFramesVerdict(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		spec := PartSpec{Views: rapid.SampledFrom([][]string{nil, {"top"}, {"top", "bottom"}}).Draw(t, "spec")}
		frames := genFrames().Draw(t, "frames")
		p := partFromFrames(spec, frames)
		all := []Verdict{}
		missing := slices.Clone(spec.Views)
		for _, f := range frames {
			all = append(all, f.Verdict())
			missing = slices.DeleteFunc(missing, func(v string) bool { return v == f.View })
		}
		if complete := len(frames) > 0 && len(missing) == 0; p.Complete != complete && len(frames) > 0 {
			t.Fatalf("complete is %v, want %v", p.Complete, complete)
		}
		if !p.Complete {
			all = append(all, Undetermined)
		}
		if want := Strictest(all...); p.Verdict != want || p.Frames() != len(frames) {
			t.Fatalf("got %v of %d frames, want %v of %d", p.Verdict, p.Frames(), want, len(frames))
		}
		if len(frames) > 0 && !slices.Equal(p.Missing(), missing) && len(p.Missing())+len(missing) > 0 {
			t.Fatalf("missing %v, want %v", p.Missing(), missing)
		}
		other := partFromFrames(spec, rapid.Permutation(frames).Draw(t, "order"))
		if other.Verdict != p.Verdict || other.Complete != p.Complete {
			t.Fatalf("got %v, in another order %v", p.Verdict, other.Verdict)
		}
		if len(frames) == 0 {
			return
		}
		// A frame that is judged again counts as if it had been judged so at once.
		i := rapid.IntRange(0, len(frames)-1).Draw(t, "again")
		to := genVerdict().Draw(t, "to")
		was := frames[i]
		frames[i] = ViewTally{View: was.View}
		frames[i].Frames[to] = 1
		p.Change(was.View, was.Verdict(), was.View, to)
		want := partFromFrames(spec, frames)
		if p.Verdict != want.Verdict || p.Complete != want.Complete || p.Frames() != want.Frames() {
			t.Fatalf("judged again: got %v, want %v", p.Verdict, want.Verdict)
		}
	})
}

func TestPartBoundsItsViews(t *testing.T) {
	p := &Part{}
	for i := range 2 * maxPartViews {
		p.Add(PartSpec{Views: []string{"top"}}, string(rune('一'+i)), Pass)
	}
	p.Add(PartSpec{}, "one more", Fail)
	if len(p.Views) > maxPartViews+1 || p.Frames() != 2*maxPartViews+1 || p.Verdict != Fail {
		t.Errorf("got %d views, %d frames, %v; want every frame counted under few views",
			len(p.Views), p.Frames(), p.Verdict)
	}
}

// Only a complete, unreplaced run of PASS frames may pass. Additional conditions never turn a refusal into a
// pass.
func TestMayPassAcceptsOnlyGoodParts(t *testing.T) {
	if (InterlockResult{}).Yes || MayPass(nil, InterlockConditions{}).Yes ||
		MayPass(&Part{}, InterlockConditions{}).Yes {
		t.Fatal("nothing is known, and the part may pass")
	}
	yes := 0
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]string{"", "a", "b"})
		at := func(label string) time.Time {
			return epoch.Add(time.Duration(rapid.IntRange(0, 2).Draw(t, label)) * time.Second)
		}
		spec := PartSpec{Views: rapid.SampledFrom([][]string{nil, {"top"}, {"top", "bottom"}}).Draw(t, "spec")}
		frames := genFrames().Draw(t, "frames")
		if rapid.Bool().Draw(t, "good") {
			for i := range frames {
				frames[i].Frames = [4]int{Pass: 1}
			}
		}
		p := partFromFrames(spec, frames)
		p.Recipe = "a"
		p.OtherRecipe = name.Draw(t, "other")
		p.First = at("first")
		p.Replaced = rapid.IntRange(0, 3).Draw(t, "replaced") == 0
		terms := InterlockConditions{Recipe: name.Draw(t, "recipe")}
		if rapid.Bool().Draw(t, "since") {
			terms.Since = at("after")
		}
		good := len(frames) > 0 && len(p.Missing()) == 0 && !p.Replaced &&
			!slices.ContainsFunc(frames, func(f ViewTally) bool { return f.Verdict() != Pass }) &&
			(terms.Recipe == "" || terms.Recipe == "a" && p.OtherRecipe == "") && (terms.Since.IsZero() || p.First.After(terms.Since))
		got := MayPass(p, terms)
		if got.Yes != good || got.Yes == (got.Refusal != "") || got.Why == "" {
			t.Fatalf("got %+v, want yes to be %v for %+v", got, good, p)
		}
		if got.Yes {
			yes++
		}
	})
	if yes == 0 && !testing.Short() { // rapid draws few then
		t.Error("no part was let through: nothing was looked at")
	}
}

func TestMayPassExplainsRefusals(t *testing.T) {
	spec := PartSpec{Views: []string{"top", "bottom"}}
	part := func(change func(*Part), frames ...Verdict) *Part {
		p := &Part{Recipe: "board", First: epoch}
		for i, v := range frames {
			p.Add(spec, spec.Views[i], v)
		}
		change(p)
		return p
	}
	same := func(*Part) {}
	for _, c := range []struct {
		part  *Part
		terms InterlockConditions
		want  InterlockResult
	}{
		{nil, InterlockConditions{}, InterlockResult{
			Refusal: RefusalNotInspected,
			Why: "the part was not inspected at " +
				"this station: inspect it, or check that the serial was read correctly",
		}},
		{
			part(same, Pass),
			InterlockConditions{},
			InterlockResult{
				Refusal: RefusalIncomplete,
				Why:     "the part is not complete: view bottom is missing: send it, or measure the part again",
			},
		},
		{
			part(same, Fail),
			InterlockConditions{},
			InterlockResult{
				Refusal: RefusalVerdict,
				Why:     "the part is FAIL: view top is FAIL: measure it again",
			},
		},
		{
			part(same, Pass, Review),
			InterlockConditions{},
			InterlockResult{
				Refusal: RefusalVerdict,
				Why:     "the part is REVIEW: view bottom is REVIEW: measure it again",
			},
		},
		{
			part(same, Pass, Pass),
			InterlockConditions{Recipe: "boards"},
			InterlockResult{
				Refusal: RefusalRecipe,
				Why:     `the part was judged by recipe "board", not by "boards": ` + recipeRemedy,
			},
		},
		{
			part(func(p *Part) { p.OtherRecipe = "x" }, Pass, Pass),
			InterlockConditions{Recipe: "board"},
			InterlockResult{
				Refusal: RefusalRecipe,
				Why:     `a frame of the part was judged by recipe "x", not by "board": ` + recipeRemedy,
			},
		},
		{
			part(same, Pass, Pass),
			InterlockConditions{Since: epoch},
			InterlockResult{
				Refusal: RefusalOld,
				Why: "the part was last inspected at 2026-01-02T03:04:05Z, not after 2026-01-02T03:04:05Z: " +
					"measure it again",
			},
		},
		{
			part(func(p *Part) { p.ClockSet = time.Hour }, Pass, Pass),
			InterlockConditions{Since: epoch.Add(-time.Minute)},
			InterlockResult{
				Refusal: RefusalOld,
				Why: "the part was last inspected at 2026-01-02T03:04:05Z, " +
					"by a clock that was set by 1h0m0s since: measure it again",
			},
		},
		{part(same, Pass, Pass), InterlockConditions{Recipe: "board"}, InterlockResult{Yes: true, Why: "the part is PASS"}},
	} {
		if got := MayPass(c.part, c.terms); got != c.want {
			t.Errorf("got %+v, want %+v", got, c.want)
		}
	}
}
