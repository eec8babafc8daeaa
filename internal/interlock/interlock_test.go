package interlock

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
)

func clearSources() Sources {
	idle := func(context.Context, Question) (Pending, error) { return NothingPending, nil }
	return Sources{
		Record:   func(context.Context, Question) (Facts, error) { return goodPart().Facts, nil },
		Frames:   idle,
		Requests: idle,
	}
}

func wantInDoubt(t *testing.T, d Decision) {
	t.Helper()
	if d.Allowed() || d.Refusal() != RefusalInDoubt || d.Why() == "" {
		t.Errorf("got %+v, want the refusal IN_DOUBT", d)
	}
}

func TestZeroDecisionRefuses(t *testing.T) { wantInDoubt(t, Decision{}) }

func TestRefuseWithoutAMessageStillRefuses(t *testing.T) {
	for name := range factsOf(&Facts{}) {
		e := goodPart()
		*factsOf(&e.Facts)[name] = Refuse("")
		if d := decide(e); d.Allowed() || d.Why() == "" {
			t.Errorf("%s: got %+v, want a refusal with a reason", name, d)
		}
	}
}

func TestLeavingOutAnySourceRefuses(t *testing.T) {
	if d, err := clearSources().Check(t.Context(), Question{}); err != nil || !d.Allowed() {
		t.Fatalf("with all sources: got %+v, %v; want a yes", d, err)
	}
	for field := range reflect.TypeFor[Sources]().Fields() {
		t.Run(field.Name, func(t *testing.T) {
			sources := clearSources()
			reflect.ValueOf(&sources).Elem().FieldByName(field.Name).SetZero()
			d, _ := sources.Check(t.Context(), Question{})
			wantInDoubt(t, d)
		})
	}
}

func TestLeavingOutAnyFactRefusesButIsNoVeto(t *testing.T) {
	for name := range factsOf(&Facts{}) {
		t.Run(name, func(t *testing.T) {
			e := goodPart()
			*factsOf(&e.Facts)[name] = Fact{}
			wantInDoubt(t, decide(e))
			if veto := CameraVeto(e.Facts); veto != (Veto{}) {
				t.Errorf("the camera got the veto %+v, want none", veto)
			}
		})
	}
	t.Run("Run", func(t *testing.T) {
		e := goodPart()
		e.Run = nil
		wantInDoubt(t, decide(e))
	})
}

func TestOutageOfASourceIsAnError(t *testing.T) {
	failing := func(context.Context, Question) (Pending, error) { return NothingPending, inspection.ErrNotReady }
	away := func(context.Context, Question) (Facts, error) { return goodPart().Facts, inspection.ErrNotReady }
	for name, change := range map[string]func(*Sources){
		"record":   func(s *Sources) { s.Record = away },
		"frames":   func(s *Sources) { s.Frames = failing },
		"requests": func(s *Sources) { s.Requests = failing },
	} {
		t.Run(name, func(t *testing.T) {
			sources := clearSources()
			change(&sources)
			d, err := sources.Check(t.Context(), Question{})
			if d.Allowed() || !errors.Is(err, inspection.ErrNotReady) {
				t.Errorf("got %+v, %v; want a no and ErrNotReady", d, err)
			}
		})
	}
}

// Check must look for frames that are still being processed before it reads the database. In the opposite order, it
// would miss a FAIL that is committed between the two reads.
func TestPendingWorkIsReadBeforeTheRecord(t *testing.T) {
	var order []string
	pending := func(context.Context, Question) (Pending, error) {
		order = append(order, "pending")
		return NothingPending, nil
	}
	record := func(context.Context, Question) (Facts, error) {
		order = append(order, "record")
		return Facts{}, nil
	}
	Sources{Record: record, Frames: pending, Requests: pending}.Check(t.Context(), Question{})
	if !slices.Equal(order, []string{"pending", "pending", "record"}) {
		t.Errorf("got the reads %q, want the record last", order)
	}
}

// A part may pass only if its run is complete, has not been replaced, and contains only PASS frames. Extra conditions
// in the query can make the answer stricter, but never more lenient.
func TestOnlyGoodPartsPass(t *testing.T) {
	verdicts := []inspection.Verdict{inspection.Pass, inspection.Fail, inspection.Review, inspection.Undetermined}
	rapid.Check(t, func(t *rapid.T) {
		frames := []inspection.Verdict{inspection.Pass, inspection.Pass}
		drawn := frames
		if rapid.Bool().Draw(t, "any frames") {
			drawn = rapid.SliceOfN(rapid.SampledFrom(verdicts), 0, 2).Draw(t, "frames")
		}
		recipes := rapid.SampledFrom([]string{"", "board", "other"})
		e := goodPart()
		e.Run = runOf(drawn...)
		e.Run.OtherRecipe = recipes.Draw(t, "other recipe")
		e.Run.Replaced = rapid.Bool().Draw(t, "replaced")
		e.question.Recipe = recipes.Draw(t, "recipe")
		e.question.Since = rapid.SampledFrom([]time.Time{{}, inspected.Add(-1), inspected}).Draw(t, "since")

		rightRecipe := e.question.Recipe == "" || e.question.Recipe == "board" && e.Run.OtherRecipe == ""
		want := slices.Equal(drawn, frames) && !e.Run.Replaced && rightRecipe && inspected.After(e.question.Since)
		if d := decide(e); d.Allowed() != want || (d.Refusal() == "") != want {
			t.Fatalf("got %+v, want the yes to be %v", d, want)
		}
	})
}

func TestUnitOfARefusedPanelIsGoodOnlyWithoutOtherDoubts(t *testing.T) {
	recipe := &inspection.Recipe{ViewUnits: map[string]string{"top": "1", "bottom": "2"}}
	frame := func(view string, v inspection.Verdict) inspection.Result {
		j := inspection.Judgement{Verdict: v, Source: inspection.SourceModel, Model: inspection.ModelRef{Digest: "d"}}
		return inspection.Result{Frame: inspection.Frame{View: view}, Judgements: []inspection.Judgement{j}}
	}
	frames := []inspection.Result{frame("top", inspection.Pass), frame("bottom", inspection.Fail)}
	for _, c := range []struct {
		name   string
		change func(*evidence)
		want   bool
	}{
		{"only the other unit is bad", func(*evidence) {}, true},
		{"in doubt", func(e *evidence) { e.CutOffNode = Refuse("node b") }, false},
		{"restored", func(e *evidence) { e.Restored = RefuseIf(true) }, false},
		{"a fact is unknown", func(e *evidence) { e.pendingFrame = Fact{} }, false},
		{"an earlier finding", func(e *evidence) { inherit(e, inspection.FindingCalled) }, false},
		{"a frame was not read", func(e *evidence) { e.Run.Add(twoViews, "top", inspection.Fail) }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := goodPart()
			e.Run = runOf(inspection.Pass, inspection.Fail)
			c.change(&e)
			if got := decide(e).Units(recipe, frames); got[0].Good != c.want || got[1].Good {
				t.Errorf("got %+v, want unit 2 bad, and unit 1 good: %v", got, c.want)
			}
		})
	}
}
