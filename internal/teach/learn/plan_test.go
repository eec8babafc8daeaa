package learn

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

var calledBox, drawnBox = inspection.Box{X2: 9, Y2: 9}, inspection.Box{X1: 20, Y1: 20, X2: 30, Y2: 30}

// decided returns a result with one reported defect and the given dispositions. A withdrawal cancels the preceding
// disposition.
func decided(id, serial string, kinds ...inspection.DispositionKind) inspection.Result {
	r := inspection.Result{
		ID: inspection.ResultID(id),
		Judgements: []inspection.Judgement{{
			Verdict: inspection.Review,
			Source:  inspection.SourceModel,
			Defects: []inspection.Defect{{ID: 1, Called: true, Verdict: inspection.Review, Box: calledBox}},
		}},
	}
	r.Frame.Serial = serial
	r.Image.State = inspection.ImageKept
	for i, kind := range kinds {
		r.Dispositions = append(r.Dispositions, inspection.Disposition{
			ID:       fmt.Sprint(i),
			Of:       fmt.Sprint(i - 1),
			Kind:     kind,
			DefectID: 1,
			Box:      drawnBox,
			Operator: "anna",
		})
	}
	r.Effective = inspection.Effective(r.Judgements, nil, r.Dispositions)
	return r
}

func frameOf(id, serial string, kinds ...inspection.DispositionKind) frame {
	return newFrame(decided(id, serial, kinds...), nil)
}

func ids(frames []frame) (out string) {
	for _, f := range frames {
		out += string(f.ID)
	}
	return out
}

func TestLabels(t *testing.T) {
	type kinds = []inspection.DispositionKind
	for _, tc := range []struct {
		kinds kinds
		want  label
		boxes []inspection.Box
	}{
		{nil, undecided, nil},
		{kinds{"false_call"}, good, nil},
		{kinds{"judged_good"}, good, nil},
		{kinds{"false_call", "withdrawn"}, undecided, nil},
		{kinds{"false_call", "inconclusive"}, undecided, nil},
		{kinds{"real", "withdrawn", "false_call"}, good, nil},
		{kinds{"real", "false_call"}, disputed, nil},
		{kinds{"escape", "judged_good"}, disputed, nil},
		{kinds{"false_call", "real"}, defective, []inspection.Box{calledBox}},
		{kinds{"judged_bad"}, defective, nil},
		{kinds{"false_call", "escape"}, defective, []inspection.Box{drawnBox}},
		{kinds{"real", "escape"}, defective, []inspection.Box{calledBox, drawnBox}},
	} {
		if f := frameOf("a", "", tc.kinds...); f.label != tc.want || !reflect.DeepEqual(f.boxes, tc.boxes) {
			t.Errorf("%v: got label %d with %v, want %d with %v", tc.kinds, f.label, f.boxes, tc.want, tc.boxes)
		}
	}
	dark := decided("a", "", inspection.JudgedGood)
	dark.Judgements[0].Source = inspection.SourceRule
	if newFrame(dark, nil).usable {
		t.Error("an image that the recipe refused would be learned")
	}
}

func TestViewThatPassedIsNotLearnedAsTheDefectOfAnother(t *testing.T) {
	called := decided("a", "s", inspection.JudgedBad)
	passed := decided("b", "s", inspection.JudgedBad)
	passed.Judgements = []inspection.Judgement{{Verdict: inspection.Pass, Source: inspection.SourceModel}}
	if got := newFrame(passed, nil, called, passed).label; got != disputed {
		t.Errorf("beside a called view: got label %d, want disputed", got)
	}
	if got := newFrame(passed, nil, passed).label; got != defective {
		t.Errorf("alone: got label %d, want defective", got)
	}
}

func TestClassIsWhatOperatorsNamed(t *testing.T) {
	for names, want := range map[[2]string]string{
		{"crack", ""}:        "crack",
		{" crack", "crack"}:  "crack",
		{"crack", "anomaly"}: "crack",
		{"crack", "dent"}:    "",
		{"*", ""}:            "",
	} {
		r := decided("a", "", inspection.RealDefect, inspection.Escape)
		r.Judgements[0].Defects[0].Class = "the model's guess"
		r.Dispositions[0].Class = names[0]
		r.Dispositions[1].Class = names[1]
		if got := newFrame(r, nil).origin(); got.Class != want || !got.Bad {
			t.Errorf("%q: got %+v, want a defect of class %q", names, got, want)
		}
	}
}

func TestPlan(t *testing.T) {
	ok := func(id, serial string) frame { return frameOf(id, serial, inspection.FalseCall) }
	bad := func(id, serial string) frame { return frameOf(id, serial, inspection.JudgedBad) }
	learnedA := models.Training{Images: []models.TrainingImage{ok("a", "1").origin()}}
	learnedX := models.Training{Images: []models.TrainingImage{bad("x", "1").origin()}}
	named := bad("x", "1")
	named.class = "crack"
	for name, tc := range map[string]struct {
		base                models.Training
		frames              []frame
		add, heldOut        string
		retracted, disputed int
		nothingNew          bool
	}{
		"no boxes":             {frames: []frame{ok("a", ""), bad("x", ""), bad("y", "")}, add: "axy", heldOut: "axy"},
		"two runs disagree":    {frames: []frame{ok("a", "1"), bad("x", "1")}, add: "x", heldOut: "x", disputed: 1},
		"learned part returns": {base: learnedA, frames: []frame{ok("b", "2"), ok("c", "1")}, add: "bc", heldOut: "b"},
		"withdrawn":            {base: learnedA, frames: []frame{frameOf("a", "1", "false_call", "withdrawn")}, retracted: 1},
		"found bad later":      {base: learnedA, frames: []frame{bad("x", "1")}, add: "x", retracted: 1},
		"found good later":     {base: learnedX, frames: []frame{ok("x", "1")}, add: "x", retracted: 1},
		"named later":          {base: learnedX, frames: []frame{named}},
		"learned":              {base: learnedX, frames: []frame{bad("x", "1")}, nothingNew: true},
		"result expired":       {base: learnedA, nothingNew: true},
	} {
		p := newPlan(tc.base, tc.frames)
		got := fmt.Sprintln(ids(p.add), "|", ids(p.heldOut), p.retracted, p.disputed, !p.hasNews(), len(p.kept))
		kept := len(tc.base.Images) - tc.retracted
		want := fmt.Sprintln(tc.add, "|", tc.heldOut, tc.retracted, tc.disputed, tc.nothingNew, kept)
		if got != want {
			t.Errorf("%s: got %swant %s", name, got, want)
		}
	}
}

func TestDecisionThatARestoreLostIsNotWithdrawn(t *testing.T) {
	after := func(kinds ...inspection.DispositionKind) frame { return frameOf("x", "1", kinds...) }
	corrected := after("false_call", "withdrawn", "judged_bad")
	cleared := after("judged_bad", "withdrawn", "false_call")
	decidedAgain := after("false_call")
	decidedAgain.dispositions = []string{"new"}
	oneBoxAgain := after("escape")
	oneBoxAgain.dispositions = []string{"new"}
	for name, tc := range map[string]struct {
		learned, restored frame
		retracted         int
	}{
		"a defect":                  {after("judged_bad"), after(), 0},
		"a good part":               {after("false_call"), after(), 0},
		"one of two boxes":          {after("escape", "escape"), after("escape"), 0},
		"one box marked again":      {after("escape", "escape"), oneBoxAgain, 0},
		"a correction":              {corrected, after("false_call"), 0},
		"decided after the restore": {corrected, decidedAgain, 1},
		"the backup has a defect":   {cleared, after("judged_bad"), 1},
	} {
		p := newPlan(models.Training{Images: []models.TrainingImage{tc.learned.origin()}}, []frame{tc.restored})
		if p.retracted != tc.retracted || len(p.add) != tc.retracted || len(p.kept) != 1-tc.retracted {
			t.Errorf("%s: got %d retracted, %d added and %d kept", name, p.retracted, len(p.add), len(p.kept))
		}
	}
}

func TestImagesOfOnePartShareAFold(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var base models.Training
		var frames []frame
		for i := range rapid.IntRange(10, 40).Draw(t, "frames") {
			r := decided(fmt.Sprint("r", i), fmt.Sprint(rapid.IntRange(0, 60).Draw(t, "serial")), inspection.JudgedGood)
			r.Image.SHA256 = fmt.Sprintf("%016d", rapid.IntRange(0, 200).Draw(t, "image"))
			frames = append(frames, newFrame(r, nil))
			if i < 3 {
				im := frames[i].origin()
				im.File = frames[i].Key()
				base.Images = append(base.Images, im)
			}
		}
		p := newPlan(base, frames)
		parts := round{product: product{model: &models.Model{}}}.task(&comparison{plan: p}).Parts
		for i, a := range frames {
			for _, b := range frames {
				if a.part[0] != b.part[0] && a.part[1] != b.part[1] {
					continue
				}
				if parts[a.Key()] == "" || parts[a.Key()] != parts[b.Key()] {
					t.Fatalf("%s and %s show one part, and are in the groups %v", a.ID, b.ID, parts)
				}
				if i < 3 && slices.ContainsFunc(p.heldOut, func(f frame) bool { return f.ID == b.ID }) {
					t.Fatalf("the active version learned %s, and is tested on %s", a.ID, b.ID)
				}
			}
		}
	})
}

func TestPlanBoundsTrainingSet(t *testing.T) {
	base := models.Training{Images: []models.TrainingImage{{File: "first"}}}
	var frames []frame
	for i := range 1000 {
		frames = append(frames, frameOf(fmt.Sprint(i), "", inspection.FalseCall))
		if i < maxLearnedGood {
			base.Images = append(base.Images, frames[i].origin())
		}
	}
	p := newPlan(base, frames)
	if n := len(p.kept) + len(p.add); n != 1+maxLearnedGood || p.kept[0].File != "first" {
		t.Errorf("got %d images from %+v on, want the engineer's and %d more", n, p.kept[0], maxLearnedGood)
	}
}

func TestEvictedImagesDoNotReturn(t *testing.T) {
	const evicted, all = 150, 150 + maxLearnedGood
	var base models.Training
	// This frame is the oldest, but a reviewer has only just decided on it.
	frames := []frame{frameOf("late", "", inspection.FalseCall)}
	for i := range all {
		f := frameOf(fmt.Sprint(i), "", inspection.FalseCall)
		if frames = append(frames, f); i < evicted {
			base.Considered = append(base.Considered, f.ID)
		} else {
			base.Images = append(base.Images, f.origin())
		}
	}
	slices.Reverse(base.Images) // Reverse the images, because a model's manifest need not list them by age.
	base.Considered = append(base.Considered, ",held")
	p := newPlan(base, append(frames, frameOf(",held", "", inspection.FalseCall)))
	if ids(p.add) != "late,held" || !reflect.DeepEqual(p.kept, base.Images[:maxLearnedGood-2]) {
		t.Errorf("added %s and kept %d images, want late and held in place of the two oldest", ids(p.add), len(p.kept))
	}
}
