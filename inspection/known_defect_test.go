package inspection_test

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// dentsOn returns a check that finds a dent all over each object whose left edge is at one of the given places.
func dentsOn(places ...float64) func(inspection.Object) inspection.Observation {
	return func(o inspection.Object) inspection.Observation {
		seen := inspection.Observation{Completed: true}
		for _, x := range places {
			if o.Box.X1 == x {
				seen.Candidates = []inspection.Candidate{{Class: "dent", Score: 0.6, Box: o.Box}}
			}
		}
		return seen
	}
}

func TestOnlyACallOnTheMarkFindsABadPart(t *testing.T) {
	// The boxes of the first two objects overlap, as those of slanted screws do. The border cuts the third.
	first, second, cut := capAt(100, 60, 40, 1), capAt(130, 60, 40, 1), capAt(0, 60, 30, 1)
	scratch := inspection.Box{X1: 105, Y1: 70, X2: 110, Y2: 75}
	emptyPlace := inspection.Box{X1: 300, Y1: 60, X2: 340, Y2: 100}
	type marks = []inspection.Box
	for name, c := range map[string]struct {
		marks         marks
		dents         []float64
		each          string
		parts, missed int
	}{
		"found":                     {marks{first.Box}, []float64{100}, "", 1, 0},
		"only the border":           {marks{first.Box}, nil, "", 1, 1},
		"only the border, unmarked": {nil, nil, "", 1, 1},
		"unmarked":                  {nil, []float64{130}, "", 1, 0},
		"the neighbour":             {marks{first.Box}, []float64{130}, "", 1, 1},
		"the cut object is marked":  {marks{cut.Box}, nil, "", 1, 1},
		"one of two objects":        {marks{first.Box, second.Box}, []float64{130}, "", 2, 1},
		"two marks on one object":   {marks{first.Box, scratch}, []float64{100}, "", 1, 0},
		"found by its size":         {marks{first.Box}, nil, "ranges: [{area_px: [1, 2]}]", 1, 0},
		"a mark beside the objects": {marks{emptyPlace}, []float64{100, 130}, "", 1, 1},
	} {
		b := beltWith(first, second, cut)
		b.check = dentsOn(c.dents...)
		j := b.judge(t, surfaceCheck, c.each)
		if parts, missed := (inspection.KnownDefect{Marks: c.marks}).Misses(
			&j,
		); parts != c.parts ||
			missed != c.missed {
			t.Errorf(
				"%s: got %d missed of %d parts (%s), want %d of %d",
				name,
				missed,
				parts,
				j.Detail,
				c.missed,
				c.parts,
			)
		}
	}
	tooFew := beltWith(first).judge(t, surfaceCheck, "min: 2")
	for mark, want := range map[inspection.Box]int{first.Box: 1, emptyPlace: 0} {
		if _, missed := (inspection.KnownDefect{Marks: marks{mark}}).Misses(&tooFew); missed != want {
			t.Errorf("too few objects, and the mark %v: got %d missed, want %d", mark, missed, want)
		}
	}
}

func TestOnlyTheModelPassesItsChallenge(t *testing.T) {
	const tooLarge = "ranges: [{area_px: [1, 2]}]"
	good, cut := capAt(100, 60, 40, 1), capAt(0, 60, 30, 1)
	oily := beltWith(good, withClass("oil", capAt(200, 60, 40, 1)))
	dented := beltWith(good, cut)
	dented.check = dentsOn(100)
	for name, c := range map[string]struct {
		belt                belt
		each, region, value string
		want                inspection.ChallengeEventKind
	}{
		"the model calls":         {dented, "", "part", "", inspection.ChallengeRight},
		"anywhere":                {dented, "", "", "", inspection.ChallengeRight},
		"a neighbour is cut":      {beltWith(good, cut), "", "part", "", inspection.ChallengeWrong},
		"too few objects":         {beltWith(good), "min: 2", "part", "", inspection.ChallengeWrong},
		"too large":               {beltWith(good), tooLarge, "part", "", inspection.ChallengeWrong},
		"made to be too large":    {beltWith(good), tooLarge, "part", "object_area", inspection.ChallengeRight},
		"no longer too large":     {dented, "ranges: [{area_px: [1, 9999]}]", "part", "object_area", inspection.ChallengeWrong},
		"the finder's own defect": {oily, "", "", "", inspection.ChallengeWrong},
		"made for the finder":     {oily, "", "belt", "", inspection.ChallengeRight},
	} {
		r, err := parseObjects(surfaceCheck, "of: belt, max: 3, classes: [cap], "+c.each)
		if err != nil {
			t.Fatal(err)
		}
		part := inspection.ChallengePart{Serial: "BAD", Bad: true, Region: c.region, Value: c.value}
		r.Challenge = &inspection.Challenge{Parts: []inspection.ChallengePart{part}}
		frames := []inspection.Result{{Judgements: []inspection.Judgement{c.belt.judge(t, surfaceCheck, c.each)}}}
		if got, why := r.JudgeChallengePart("BAD", frames, ""); got != c.want {
			t.Errorf("%s: got %s (%s), want %s", name, got, why, c.want)
		}
	}
}
