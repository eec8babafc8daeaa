package collection

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestMistakesCountEveryLabelledImageThatHasAVerdict(t *testing.T) {
	var r result
	r.version.Recipe = &inspection.Recipe{}
	add := func(kind inspection.TestKind, source thresholds.Source, verdicts ...inspection.Verdict) {
		for _, verdict := range verdicts {
			im := image{item: inspection.TestItem{Kind: kind}, source: source}
			im.Verdict = verdict
			im.kept = replay.ReplayImage{State: replay.ImageSame, Draft: &inspection.Judgement{Verdict: verdict}}
			r.images = append(r.images, im)
		}
	}
	all := []inspection.Verdict{inspection.Pass, inspection.Review, inspection.Fail, inspection.Undetermined}
	add(inspection.TestGood, thresholds.SourceChosen, all...)
	add(inspection.TestDefect, thresholds.SourceChosen, all...)
	add(inspection.TestUndecided, thresholds.SourceChosen, all...)
	add(inspection.TestGood, thresholds.SourceHeldOut, inspection.Pass)
	add(inspection.TestFalseCall, thresholds.SourceRecorded, inspection.Pass)
	add(inspection.TestEscape, thresholds.SourceRecorded, inspection.Pass)
	for _, state := range []replay.ImageState{replay.ImageOpen, replay.ImageMissing, replay.ImageUnjudged} {
		for _, kind := range []inspection.TestKind{inspection.TestGood, inspection.TestUndecided} {
			r.images = append(
				r.images,
				image{item: inspection.TestItem{Kind: kind}, kept: replay.ReplayImage{State: state}},
			)
		}
	}
	r.images[0].fitted = true
	r.images[len(r.images)-1].fitted = true // This image is not counted.
	want := &assayv1.Mistakes{Bad: 4, Missed: 2, Good: 6, FalseCalls: 3, Pending: 1, Taught: 1, BadFromLine: 1}
	want.RefusedBad = 1
	want.Fitted = 1
	if got := r.mistakes(); !proto.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestPartsCountARefusedImageOnlyIfItWasNotTakenAgain(t *testing.T) {
	var r result
	add := func(part string, kind inspection.TestKind, verdicts ...inspection.Verdict) {
		for _, verdict := range verdicts {
			im := image{item: inspection.TestItem{Kind: kind, Part: part}, source: thresholds.SourceChosen}
			im.Verdict = verdict
			im.kept.Draft = &inspection.Judgement{Verdict: verdict}
			r.images = append(r.images, im)
		}
	}
	add("dark", inspection.TestGood, inspection.Undetermined)
	add("taken again", inspection.TestGood, inspection.Undetermined, inspection.Pass)
	add("bad side is dark", inspection.TestDefect, inspection.Undetermined)
	add("bad side is dark", inspection.TestGood, inspection.Fail)
	want := &assayv1.SourceCounts{Source: assayv1.ScoreSource_SCORE_SOURCE_CHOSEN, Good: 2, Flagged: 1}
	if got := countBySource(r.countedParts())[0]; !proto.Equal(got, want) || len(r.parts()) != 1 {
		t.Errorf("got %v and %d parts with scores, want %v and 1", got, len(r.parts()), want)
	}
}

func TestHeldOutScoreHidesNoFalseCallOfAStation(t *testing.T) {
	const text = `{name: p, budget: 1s, model: m, report_at: 0.1, classes: {"*": {review_at: 0.5}}}`
	r, err := recipe.Parse("", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		atStation, heldOut float64
		isFalseCall        bool
	}{{0.2, 0.3, false}, {0.2, 0.7, true}, {0.9, 0.3, true}} {
		seen := inspection.Candidate{Class: "anomaly", Score: c.atStation, Box: inspection.Box{X2: 9, Y2: 9}}
		facts := &inspection.ImageFacts{Width: 9, Height: 9, Mean: 100, Contrast: 30}
		ruling := r.Judge(
			inspection.Observation{Completed: true, Facts: facts, Candidates: []inspection.Candidate{seen}},
		)
		j := inspection.Judgement{Verdict: ruling.Verdict, Source: ruling.Source, Defects: ruling.Defects, Facts: facts}
		im := image{item: inspection.TestItem{Kind: inspection.TestGood}}
		im.heldOut = []inspection.Defect{{Class: "anomaly", Score: c.heldOut}}
		if im.scoreWith(thresholds.NewScorer(r), j, j); im.row().IsFalseCall() != c.isFalseCall {
			t.Errorf("%+v: got %v", c, im.Verdict)
		}
	}
}

func TestCountedVerdictGivesNoCreditForAnotherFault(t *testing.T) {
	r := &inspection.Recipe{Tools: map[string]inspection.Tool{"rim": {}}}
	dust := inspection.Defect{Called: true, Verdict: inspection.Fail, Value: &inspection.Value{Name: "deviation"}}
	j := inspection.Judgement{Verdict: inspection.Fail, Source: inspection.SourceModel}
	j.Defects = []inspection.Defect{dust}
	for value, want := range map[string]inspection.Verdict{"deviation": inspection.Fail, "diameter": inspection.Pass} {
		it := inspection.TestItem{ID: "a", Kind: inspection.TestDefect}
		it.Decided.Confirmed = []inspection.Characteristic{{Value: value}}
		if got, err := CountedVerdict(nil)(r, it, j); got.Verdict != want || err != nil {
			t.Errorf("with the confirmed value %s: got %v, %v; want %v", value, got, err, want)
		}
	}
}

func TestTaughtImageCountsOnlyByItsHeldOutResult(t *testing.T) {
	const text = `{name: p, budget: 1s, image: {size: [9, 9]}, regions: [{name: cap, tool: t, box: [0, 0, 9, 9]}],
		tools: {t: {model: m, sort: [{name: red, number: 1, pass: true}, {name: torn, number: 2, pass: false}]}}}`
	sorting, err := recipe.Parse("", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		class, heldOut string
		want           *assayv1.Mistakes
	}{
		"a clear answer":         {"red", "red", &assayv1.Mistakes{Good: 1, Taught: 1}},
		"unsure of a good part":  {"red", "unsure", &assayv1.Mistakes{Good: 1, FalseCalls: 1, Taught: 1}},
		"unsure of a bad part":   {"torn", "unsure", &assayv1.Mistakes{Bad: 1, Taught: 1}},
		"a bad part is held red": {"torn", "red", &assayv1.Mistakes{Bad: 1, Missed: 1, Taught: 1}},
		"nothing was held out":   {"red", "", &assayv1.Mistakes{NotHeldOut: 1}},
	} {
		// The model has learned the image, so a station gives the image its label.
		class, _ := sorting.Tools["t"].Classifier.ByName(c.class)
		answer := inspection.Observation{
			Completed: true,
			Sorted:    inspection.SortAnswer{Number: class.Number, Clear: true},
		}
		facts := &inspection.ImageFacts{Width: 9, Height: 9}
		o := inspection.Observation{
			Completed: true,
			Facts:     facts,
			Regions:   map[string]inspection.Observation{"cap": answer},
		}
		ruling := sorting.Judge(o)
		j := inspection.Judgement{Verdict: ruling.Verdict, Source: ruling.Source, Recipe: sorting.Ref(), Facts: facts}
		j.Defects = ruling.Defects
		j.Regions = ruling.Regions

		it := inspection.TestItem{ID: "a", Result: "a", Kind: inspection.TestDefect}
		if class.Pass {
			it.Kind = inspection.TestGood
		}
		m := &models.Model{}
		m.Manifest.Training.Images = []models.TrainingImage{
			{Result: "a", Region: "cap", Class: c.class, HeldOutClass: c.heldOut, Bad: !class.Pass},
		}
		r := result{images: []image{{item: it}}, taught: map[string]*models.Model{"t": m}}
		r.version.Recipe = sorting
		kept := replay.ImageOfItem(it)
		kept.State = replay.ImageSame
		kept.Draft = &j
		r.score(replay.Scores{Images: map[string]replay.ReplayImage{"a": kept}})
		if got := r.mistakes(); !proto.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
