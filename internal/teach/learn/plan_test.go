package learn

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

var calledBox, drawnBox = inspection.Box{X2: 9, Y2: 9}, inspection.Box{X1: 20, Y1: 20, X2: 30, Y2: 30}

// decided is a frame with one called defect. A withdrawal takes back the disposition before it.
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
		out += string(f.id)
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
		{kinds{"false_call", "real"}, defective, nil},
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

func TestPlan(t *testing.T) {
	ok := func(id, serial string) frame { return frameOf(id, serial, inspection.FalseCall) }
	bad := func(id, serial string) frame { return frameOf(id, serial, inspection.RealDefect) }
	learnedA := models.Training{Images: []models.TrainingImage{ok("a", "1").origin()}}
	for name, tc := range map[string]struct {
		base                models.Training
		frames              []frame
		fine                bool
		add, heldOut        string
		retracted, disputed int
		tooFew              bool
	}{
		"one decision":      {frames: []frame{ok("a", "1")}, add: "a", tooFew: true},
		"one part twice":    {frames: []frame{ok("a", "1"), ok("b", "1")}, add: "ab", tooFew: true},
		"unread codes":      {frames: []frame{ok("a", "NOREAD"), ok("b", "NOREAD")}, add: "a", heldOut: "b"},
		"standard":          {frames: []frame{ok("a", ""), bad("x", ""), ok("b", ""), bad("y", "")}, add: "a", heldOut: "xby"},
		"fine":              {frames: []frame{bad("x", ""), bad("y", ""), bad("z", "")}, fine: true, add: "xz", heldOut: "y"},
		"two runs disagree": {frames: []frame{ok("a", "1"), bad("x", "1")}, heldOut: "x", disputed: 1, tooFew: true},
		"held out before": {
			base:    models.Training{Considered: []inspection.ResultID{"a", "b"}},
			frames:  []frame{ok("a", ""), ok("b", ""), ok("c", ""), ok("d", "")},
			add:     "abc",
			heldOut: "d",
		},
		"learned part returns": {base: learnedA, frames: []frame{ok("b", "2"), ok("c", "1")}, add: "bc", tooFew: true},
		"withdrawn":            {base: learnedA, frames: []frame{frameOf("a", "1", "false_call", "withdrawn")}, retracted: 1},
		"found bad later":      {base: learnedA, frames: []frame{bad("x", "1")}, retracted: 1},
		"result expired":       {base: learnedA, tooFew: true},
	} {
		p := newPlan(tc.base, tc.frames, tc.fine)
		got := fmt.Sprintln(ids(p.add), "|", ids(p.heldOut), p.retracted, p.disputed, !p.testable(), len(p.kept))
		want := fmt.Sprintln(
			tc.add,
			"|",
			tc.heldOut,
			tc.retracted,
			tc.disputed,
			tc.tooFew,
			len(tc.base.Images)-tc.retracted,
		)
		if got != want {
			t.Errorf("%s: got %swant %s", name, got, want)
		}
	}
}

func TestPlanSplitsByPart(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var base models.Training
		var frames []frame
		for i := range rapid.IntRange(10, 40).Draw(t, "frames") {
			kind := rapid.SampledFrom([]inspection.DispositionKind{"false_call", "judged_good", "real", "judged_bad"}).
				Draw(t, "kind")
			r := decided(fmt.Sprint("r", i), fmt.Sprint(rapid.IntRange(0, 60).Draw(t, "serial")), kind)
			r.Image.SHA256 = fmt.Sprintf("%016d", rapid.IntRange(0, 200).Draw(t, "image"))
			frames = append(frames, newFrame(r, nil))
			if i < 3 {
				base.Images = append(base.Images, frames[i].origin())
			}
		}
		p := newPlan(base, frames, rapid.Bool().Draw(t, "fine"))
		for _, learned := range slices.Concat(frames[:3], p.add) {
			for _, held := range p.heldOut {
				if held.part[0] == learned.part[0] || held.part[1] == learned.part[1] {
					t.Fatalf("%s is learned and %s is held out", learned.id, held.id)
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
	p := newPlan(base, frames, false)
	if n := len(p.kept) + len(p.add); n != 1+maxLearnedGood || p.kept[0].File != "first" {
		t.Errorf("got %d images from %+v on, want the engineer's and %d more", n, p.kept[0], maxLearnedGood)
	}
}

func TestEvictedImagesDoNotReturn(t *testing.T) {
	const evicted, all = 150, 150 + maxLearnedGood
	var base models.Training
	frames := []frame{frameOf("late", "", inspection.FalseCall)} // the oldest frame, decided only now
	for i := range all {
		f := frameOf(fmt.Sprint(i), "", inspection.FalseCall)
		if frames = append(frames, f); i < evicted {
			base.Considered = append(base.Considered, f.id)
		} else {
			base.Images = append(base.Images, f.origin())
		}
	}
	slices.Reverse(base.Images) // a manifest is not ordered by age
	base.Considered = append(base.Considered, ",held")
	p := newPlan(base, append(frames, frameOf(",held", "", inspection.FalseCall)), false)
	if ids(p.add) != "late,held" || !reflect.DeepEqual(p.kept, base.Images[:maxLearnedGood-2]) {
		t.Errorf("added %s and kept %d images, want late and held in place of the two oldest", ids(p.add), len(p.kept))
	}
}

func TestOutcome(t *testing.T) {
	// a and b are good, x and y defective, z defective and learned, 0 to 9 passed.
	bad := []frame{{id: "x", label: defective}, {id: "y", label: defective}, {id: "z", label: defective}}
	p := &plan{heldOut: []frame{{id: "a", label: good}, {id: "b", label: good}, bad[0], bad[1]}, confirmed: bad}
	c := controlSet{callRate: 0.1}
	for i := range 10 {
		c.passed = append(c.passed, frame{id: inspection.ResultID(fmt.Sprint(i))})
	}
	calls := func(called string) worker.Calls {
		all := worker.Calls{}
		for _, id := range "abxyz0123456789" {
			all[inspection.ResultID(id)] = worker.Passed
		}
		for _, id := range called {
			all[inspection.ResultID(id)] = worker.Called
		}
		return all
	}
	for _, tc := range []struct {
		name, called string
		retracted    int
		want         inspection.LearningOutcome
	}{
		{"the same", "abxz", 0, inspection.OutcomeNotBetter},
		{"fewer false calls", "axz", 0, inspection.OutcomeBetter},
		{"fewer misses", "abxyz", 0, inspection.OutcomeBetter},
		{"one defect for another", "yz", 0, inspection.OutcomeLosesDefects},
		{"passes a learned defect", "xy", 1, inspection.OutcomeLosesDefects},
		{"other false calls", "xz01", 0, inspection.OutcomeNotBetter},
		{"calls everything", "abxyz0123456789", 0, inspection.OutcomeNotBetter},
		{"a retraction", "abxz", 1, inspection.OutcomeCorrected},
	} {
		r := inspection.LearningReport{Retracted: tc.retracted}
		if compare(&r, p, c, calls("abxz"), calls(tc.called)); r.Outcome != tc.want {
			t.Errorf("%s: got %+v, want %s", tc.name, r, tc.want)
		}
	}
}
