package collection

import (
	"testing"

	_ "github.com/assay-vision/assay/inference/tools/model"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/teach/thresholds"
)

func TestEachMarkedObjectCountsAsABadPart(t *testing.T) {
	r, err := recipe.Parse("", []byte(`{name: a, budget: 1s, image: {size: [400, 100]},
		tools: {find: {model: d, classes: {"*": {ignore: true}}}, look: {model: m, classes: {"*": {review_at: 0.5}}}},
		regions: [{name: belt, tool: find, box: [0, 0, 400, 100]}, {name: cap, tool: look, each: {of: belt, max: 9}}]}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	// The border cuts the first object. The model flags the second one, and passes the others.
	var boxes []inspection.Box
	caps := inspection.Observation{Completed: true}
	for i, score := range []float64{0, 0.9, 0.4, 0.35} {
		box := inspection.Box{X1: 100 * float64(i), Y1: 30, X2: 100*float64(i) + 40, Y2: 70}
		boxes = append(boxes, box)
		caps.Objects = append(caps.Objects, inspection.Object{Box: box, AtBorder: i == 0})
		dent := inspection.Candidate{Class: "dent", Score: score, Box: box}
		caps.OfObjects = append(
			caps.OfObjects,
			inspection.Observation{Completed: true, Candidates: []inspection.Candidate{dent}},
		)
	}
	facts := &inspection.ImageFacts{Width: 400, Height: 100, Mean: 100, Contrast: 30}
	ruling := r.Judge(inspection.Observation{
		Completed: true,
		Facts:     facts,
		Regions:   map[string]inspection.Observation{"belt": {Completed: true}, "cap": caps},
	})
	j := inspection.Judgement{
		Verdict: ruling.Verdict, Source: ruling.Source, Defects: ruling.Defects, Regions: ruling.Regions, Facts: facts,
	}
	heldOut := func(object int, score float64) inspection.Defect {
		return inspection.Defect{Tool: "look", Region: "cap", Class: "dent", Object: object, Score: score}
	}
	for name, c := range map[string]struct {
		marks       []inspection.Box
		heldOut     []inspection.Defect
		bad, missed int32
	}{
		"found":                  {boxes[1:2], nil, 1, 0},
		"only its neighbours":    {boxes[2:3], nil, 1, 1},
		"one of three":           {boxes[1:], nil, 3, 2},
		"missed when held out":   {boxes[1:3], []inspection.Defect{heldOut(2, 0.3), heldOut(3, 0.9)}, 2, 2},
		"an image without marks": {nil, nil, 1, 0},
	} {
		im := image{item: inspection.TestItem{Kind: inspection.TestDefect, Boxes: c.marks}, heldOut: c.heldOut}
		im.source = thresholds.SourceChosen
		im.kept = replay.ReplayImage{State: replay.ImageSame, Draft: &j}
		im.scoreWith(thresholds.NewScorer(r), j, j)
		all := result{images: []image{im}}
		m, bySource := all.mistakes(), countBySource(all.parts())[0]
		if m.GetBad() != c.bad || m.GetMissed() != c.missed || bySource.GetMissed() != c.missed ||
			im.verdict != inspection.Review || int(m.GetBadObjects()) != len(c.marks) {
			t.Errorf(
				"%s: got %v and %v with the verdict %v, want %d of %d missed",
				name,
				m,
				bySource,
				im.verdict,
				c.missed,
				c.bad,
			)
		}
	}
}
