package teach

import (
	"fmt"
	"math"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// scene is a fixture for choosing a candidate's threshold. It starts with two groups of good images:
//   - 21 ordinary training images, which score 0.32 to 0.52, so that training has chosen the threshold 0.5.
//   - 201 passed production parts, which score 0.2 to 0.4 and would cap it at 0.39.
type scene struct {
	comparison
	worker.Draft
	images int
}

// sample describes an image of a scene.
type sample struct {
	kind   inspection.TestKind // kind is empty if nobody has labelled the image.
	called bool                // called is true if the active version flags the image.
	isFile bool
}

var (
	falseCall    = sample{kind: inspection.TestFalseCall, called: true}
	calledDefect = sample{kind: inspection.TestDefect, called: true}
	escape       = sample{kind: inspection.TestEscape}
	badFile      = sample{kind: inspection.TestDefect, isFile: true}
	goodFile     = sample{kind: inspection.TestGood, isFile: true}
)

func newScene() *scene {
	s := &scene{comparison: comparison{learned: map[string]bool{}, calls: map[string][]string{}, ownRuns: 1}}
	s.task.Parts = map[string]string{}
	s.Scores = map[string]float64{}
	for i := range 21 {
		s.add(1, goodFile, 0.32+float64(i)/100)
	}
	for i := range 201 {
		s.add(1, sample{}, 0.2+float64(i)/1000)
	}
	return s
}

// add adds n images with the given score, each of a separate part. Labelled images become training images, and score
// is then their cross-validation score.
func (s *scene) add(n int, like sample, score float64) {
	for range n {
		s.images++
		id := fmt.Sprint(s.images)
		f := worker.Frame{ID: inspection.ResultID(id)}
		isBad := like.kind.Truth() == inspection.TruthDefective
		s.Scores[id] = score
		if s.calls[id] = nil; like.called {
			s.calls[id] = []string{""}
		}
		if like.kind != "" {
			origin := models.TrainingImage{Part: []string{id}, Bad: isBad, Added: like == falseCall}
			s.task.New = append(s.task.New, worker.Example{Frame: f, Origin: origin, Image: len(s.items)})
			s.task.Parts[id] = id
			s.items = append(s.items, inspection.TestItem{ID: id, Kind: like.kind})
			s.learned[id] = like == goodFile
			s.Validation.Scores = append(s.Validation.Scores,
				train.HeldOutScore{Name: id, Part: id, Defective: isBad, Selected: !like.isFile, Score: score})
		}
		if like == falseCall {
			s.Scores[id] = 0 // A good image that was used in training scores 0 in the final model.
		}
		if like == calledDefect {
			s.found = append(s.found, foundDefect{id, []string{id}})
		}
		if !isBad && !like.isFile {
			own := lineFrame{Frame: f, keys: []string{id}, called: like.called, good: like == falseCall}
			own.result = &inspection.Result{ID: f.ID}
			s.line = append(s.line, linePart{frames: []lineFrame{own}, called: like.called, current: true})
		}
	}
}

// compare chooses the threshold, rescales the scores as training does, and returns the comparison.
func (s *scene) compare() (threshold float64, _ *assayv1.TeachingComparison) {
	threshold = s.threshold(s.Draft)
	rescale := func(score float64) float64 {
		return score * (1 - threshold) / (score*(1-threshold) + threshold*(1-score))
	}
	for key, score := range s.Scores {
		s.Scores[key] = rescale(score)
	}
	for i, heldOut := range s.Validation.Scores {
		s.Validation.Scores[i].Score = rescale(heldOut.Score)
	}
	return threshold, s.report(s.Draft)
}

func TestThresholdAndComparison(t *testing.T) {
	for _, tc := range []struct {
		name             string
		n                int
		like             sample
		score, threshold float64
		// mistakes counts those of the active version and of the candidate on the new images, and the lost defects.
		mistakes [3]int32
	}{
		{"nothing is new", 0, sample{}, 0, 0.39, [3]int32{}},
		{"false calls are learned", 20, falseCall, 0.3, 0.389, [3]int32{20, 0, 0}},
		{"confirmed ones raise it", 20, falseCall, 0.6, 0.6, [3]int32{20, 0, 0}},
		{"an undecided burst does not", 60, sample{called: true}, 0.9, 0.4, [3]int32{}},
		{"nor one that had passed", 60, sample{}, 0.9, 0.5, [3]int32{}},
		{"more calls find an escape", 1, escape, 0.395, 0.39, [3]int32{1, 0, 0}},
		{"an escape does not lower it", 1, escape, 0.38, 0.39, [3]int32{1, 1, 0}},
		{"a called defect does", 1, calledDefect, 0.407, 0.387, [3]int32{}},
		{"which may call too many", 1, calledDefect, 0.38, 0.36, [3]int32{}},
		{"a defect among the good parts", 1, calledDefect, 0.3, 0.39, [3]int32{0, 1, 1}},
		{"called defects do not lift it", 30, calledDefect, 0.55, 0.39, [3]int32{}},
		{"nor do 29 samples", 29, badFile, 0.55, 0.39, [3]int32{29, 0, 0}},
		{"30 do", 30, badFile, 0.55, 0.47, [3]int32{30, 0, 0}},
	} {
		s := newScene()
		s.add(tc.n, tc.like, tc.score)
		got, r := s.compare()
		mistakes := [3]int32{
			r.GetActive().GetFalseCalls() + r.GetActive().GetMissed(),
			r.GetCandidate().GetFalseCalls() + r.GetCandidate().GetMissed(),
			int32(len(r.GetLost())),
		}
		if math.Abs(got-tc.threshold) > 1e-4 || mistakes != tc.mistakes {
			t.Errorf("%s: got %g and %v, want %g and %v", tc.name, got, r, tc.threshold, tc.mistakes)
		}
	}
}

func TestDefectLowersTheThresholdOfANewLineToo(t *testing.T) {
	for score, want := range map[float64]float64{0.6: 0.5, 0.5: 0.48, 0.4: 0.5} {
		s := newScene()
		s.line = nil
		s.add(1, calledDefect, score)
		if got, r := s.compare(); math.Abs(got-want) > 1e-4 || r.GetReviewShare() != train.DefaultReviewShare {
			t.Errorf("a defect at %g: got %g and %v, want %g", score, got, r, want)
		}
	}
}

func TestThresholdThatDecisionsRaisedStays(t *testing.T) {
	for isLearned, want := range map[bool]float64{true: 0.58, false: 0.5} {
		s := newScene()
		s.add(60, sample{}, 0.58)
		line := s.line
		s.add(minAddedImages, falseCall, 0.6)
		s.line = line
		for _, it := range s.items {
			s.learned[it.ID] = isLearned
		}
		if got := s.threshold(s.Draft); math.Abs(got-want) > 1e-4 {
			t.Errorf("learned before: %t: got %g, want %g", isLearned, got, want)
		}
	}
}

func TestDefectThatIsMissedOnlyInCrossValidationIsNamed(t *testing.T) {
	s := newScene()
	s.add(1, calledDefect, 0.3)
	s.Scores[s.found[0].id] = 0.8
	if _, r := s.compare(); len(r.GetMissedHeldOut()) != 1 || len(r.GetLost()) > 0 {
		t.Errorf("got %v, want one defect that is missed when held out, and none lost", r)
	}
}

func TestOnlyUndecidedPassedFramesAreSuspects(t *testing.T) {
	s := newScene()
	s.add(1, sample{called: true}, 0.9)
	s.add(1, falseCall, 0.9)
	s.add(1, sample{}, 0.7)
	s.add(1, sample{}, 0.8)
	if got := s.suspects(s.Draft); len(got) != 2 || s.Scores[string(got[0].ID)] != 0.8 {
		t.Errorf("got %v, want the two frames that had passed, the highest score first", got)
	}
}

func TestCapIsAShareOfParts(t *testing.T) {
	secondView := func(kept bool) func(*scene, int, *linePart) {
		return func(s *scene, i int, p *linePart) {
			f := lineFrame{Frame: worker.Frame{ID: p.frames[0].ID + "b"}}
			p.frames = append(p.frames, f)
			if kept {
				s.Scores[f.Key()] = 0.4 - float64(i)/1000
			}
		}
	}
	for name, tc := range map[string]struct {
		change func(s *scene, i int, p *linePart)
		want   float64
	}{
		"a stated share":         {func(s *scene, _ int, _ *linePart) { s.statedShare = 0.2 }, 0.36},
		"less than one part":     {func(s *scene, _ int, _ *linePart) { s.statedShare = 0.001 }, 0.4016},
		"too few parts":          {func(s *scene, _ int, _ *linePart) { s.line = s.line[:49] }, 0.5},
		"no image is kept":       {func(s *scene, _ int, _ *linePart) { clear(s.Scores) }, 0.5},
		"another model's region": {func(s *scene, _ int, _ *linePart) { s.ownRuns = 0.5 }, 0.395},
		"two views":              {secondView(true), 0.395},
		"one is not kept":        {secondView(false), 0.395},
		"mostly high scores are kept": {func(s *scene, i int, p *linePart) {
			if i < 160 && i%40 != 0 {
				delete(s.Scores, p.frames[0].Key())
			}
		}, 0.39},
	} {
		s := newScene()
		parts := s.line
		for i := range parts {
			tc.change(s, i, &parts[i])
		}
		if got := s.threshold(s.Draft); math.Abs(got-tc.want) > 1e-4 {
			t.Errorf("%s: got %g, want %g", name, got, tc.want)
		}
	}
}

func TestLineGroupsViewsAndLeavesOutDefects(t *testing.T) {
	var results []inspection.Result
	for i, serial := range []string{"carrier", "carrier", "carrier", "carrier", "bad", "bad"} {
		results = append(results, decided(fmt.Sprint(i), serial))
		results[i].Frame.View = fmt.Sprint(i % 2)
	}
	results = append(results, decided("scrapped", "", "bulk judged_bad"))
	s := (&plant{results: []inspection.Result{decided("a", "bad", "real"), decided("b", "carrier", "real")}}).service()
	l, err := s.readLabels(t.Context(), []string{"part"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	got := s.lineParts(results, seatProduct(wholeFrames), wholeFrames, l)
	if len(got) != 2 || len(got[0].frames) != 2 || len(got[1].frames) != 2 {
		t.Errorf("got %+v, want the two parts on the carrier, with two views each", got)
	}
}

func TestRejectAtFailsNoHeldOutGoodPart(t *testing.T) {
	for highestGood, want := range map[float64]float64{0.3: 0.52, 0.611: 0.64, 0.79: inspection.NeverReject} {
		scores := []train.HeldOutScore{{Score: highestGood}, {Score: 0.8, Defective: true}}
		if got := rejectAt(train.Validation{Labelled: true, Defective: 1, Scores: scores}); got != want {
			t.Errorf("good parts up to %g: got %g, want %g", highestGood, got, want)
		}
	}
}

func TestObjectsAtTheBorderMakeNoModelLookBetter(t *testing.T) {
	r := &inspection.Recipe{
		Tools:   map[string]inspection.Tool{"look": {Model: inspection.ModelSelector{Name: "caps"}}},
		Regions: []inspection.Region{{Name: "cap", Tool: "look"}},
	}
	cut := inspection.Result{Judgements: []inspection.Judgement{{
		Source:  inspection.SourceModel,
		Verdict: inspection.Review,
		Regions: []inspection.RegionResult{{Name: "cap", Tool: "look", Verdict: inspection.Review}},
		Defects: []inspection.Defect{{Called: true, Class: inspection.ClassObjectAtBorder, Region: "cap", Score: 1}},
	}}}
	p := product{model: &models.Model{Ref: inspection.ModelRef{Name: "caps"}}}
	p.recipes = map[string]*inspection.Recipe{r.Name: r}
	service := &Service{}
	service.deps.IsSharedSerial = func(inspection.FrameKey, string) bool { return false }
	part := service.lineParts([]inspection.Result{cut}, p, r, &labels{})[0]
	if part.called || !part.stopped || part.score != 0 {
		t.Fatalf("got %+v, want a part that is stopped, but not by its model", part)
	}

	s := newScene()
	for i := range 160 {
		s.line[i].stopped = true
	}
	if _, got := s.compare(); got.GetActive().GetCallRate() < 0.79 || got.GetCandidate().GetCallRate() < 0.79 {
		t.Errorf("got %v, want that both versions stop the four fifths that have an object at the border", got)
	}
}
