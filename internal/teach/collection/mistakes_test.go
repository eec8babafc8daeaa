package collection

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/teach/thresholds"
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
	want := &assayv1.Mistakes{Bad: 5, Missed: 2, Good: 6, FalseCalls: 3, Pending: 1, Taught: 1, BadFromLine: 1}
	want.Fitted = 1
	if got := r.mistakes(); !proto.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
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
		if got, err := CountedVerdict(nil)(r, it, j); got != want || err != nil {
			t.Errorf("with the confirmed value %s: got %v, %v; want %v", value, got, err, want)
		}
	}
}
