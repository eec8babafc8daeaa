package learn

import (
	"fmt"
	"math"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// scene is a fixture for choosing a retrained model's threshold. It starts with two groups of good images:
//   - 21 original training images, which score 0.32 to 0.52 and would cap the threshold at 0.5.
//   - 201 passed production parts, which score 0.2 to 0.4 and would cap it at 0.39.
type scene struct {
	comparison
	worker.Draft
	frames int
}

func newScene() *scene {
	s := &scene{comparison: comparison{plan: newPlan(models.Training{}, nil), active: calls{}}}
	s.Scores = map[string]float64{}
	for i := range 21 {
		s.plan.kept = append(s.plan.kept, models.TrainingImage{File: fmt.Sprint("first", i)})
		score := teach.HeldOutScore{Name: s.plan.kept[i].File, Score: 0.32 + float64(i)/100}
		s.Validation.Scores = append(s.Validation.Scores, score)
	}
	for i := range 201 {
		s.add(1, frame{}, 0.2+float64(i)/1000)
	}
	return s
}

// add adds n copies of frame f with the given score, each as a separate part. If a reviewer has labelled f, the copies
// become training images, and score is their cross-validation score.
func (s *scene) add(n int, f frame, score float64) {
	for range n {
		s.frames++
		f.ID = inspection.ResultID(fmt.Sprint(s.frames))
		f.usable = true
		s.Scores[f.Key()] = score
		s.active[f.Key()] = call{judged: true, called: f.called}
		if f.label != undecided {
			s.plan.add = append(s.plan.add, f)
			s.plan.heldOut = append(s.plan.heldOut, f)
			fold := teach.HeldOutScore{Name: f.Key(), Defective: f.label == defective, Score: score}
			s.Validation.Scores = append(s.Validation.Scores, fold)
		}
		if f.label == good {
			s.Scores[f.Key()] = 0 // A good image that was used in training scores 0 in the final model.
		}
		if f.label == defective {
			s.known = append(s.known, f)
		} else {
			s.line.parts = append(s.line.parts, linePart{frames: []frame{f}, runs: 1, called: f.called, current: true})
		}
	}
}

var (
	falseCall    = frame{label: good, called: true}
	calledDefect = frame{label: defective, called: true}
	escape       = frame{label: defective}
	badSample    = frame{label: defective, file: "sample"}
)

func TestThresholdAndOutcome(t *testing.T) {
	for _, tc := range []struct {
		name             string
		n                int
		like             frame
		score, threshold float64
		outcome          Outcome
	}{
		{"nothing is new", 0, frame{}, 0, 0.39, OutcomeRecalibrated},
		{"false calls are learned", 20, falseCall, 0.3, 0.389, OutcomeBetter},
		{"confirmed ones raise it", 20, falseCall, 0.6, 0.6, OutcomeBetter},
		{"an undecided burst does not", 60, frame{called: true}, 0.9, 0.4, OutcomeNotBetter},
		{"nor one that had passed", 60, frame{}, 0.9, 0.5, OutcomeNotBetter},
		{"more calls find an escape", 1, escape, 0.395, 0.39, OutcomeBetter},
		{"an escape does not lower it", 1, escape, 0.38, 0.39, OutcomeRecalibrated},
		{"a called defect does", 1, calledDefect, 0.407, 0.387, OutcomeRecalibrated},
		{"which may call too many", 1, calledDefect, 0.38, 0.36, OutcomeNotBetter},
		{"a defect among the good parts", 1, calledDefect, 0.3, 0.39, OutcomeLosesDefects},
		{"called defects do not lift it", 30, calledDefect, 0.55, 0.39, OutcomeRecalibrated},
		{"nor do 29 samples", 29, badSample, 0.55, 0.39, OutcomeBetter},
		{"30 do", 30, badSample, 0.55, 0.47, OutcomeBetter},
	} {
		s := newScene()
		s.add(tc.n, tc.like, tc.score)
		got := s.threshold(s.Draft)
		r := s.at(s.Draft, got, callsAt(s.Scores, got))
		if math.Abs(got-tc.threshold) > 1e-4 || r.Outcome != tc.outcome {
			t.Errorf("%s: got %g and %+v, want %g and %s", tc.name, got, r, tc.threshold, tc.outcome)
		}
	}
}

func TestDefaultShareOfANewLineDependsOnTheTaughtParts(t *testing.T) {
	for parts, share := range map[int]float64{149: 0.1, 150: 0.05} {
		s := &scene{comparison: comparison{plan: newPlan(models.Training{}, nil)}}
		for i := range parts {
			score := teach.HeldOutScore{Name: fmt.Sprint("first", i), Score: float64(i) / float64(parts-1)}
			s.plan.kept = append(s.plan.kept, models.TrainingImage{File: score.Name})
			s.Validation.Scores = append(s.Validation.Scores, score)
		}
		got := s.threshold(s.Draft)
		if r := s.at(s.Draft, got, nil); math.Abs(got-(1-share)) > 1e-4 || r.ReviewShare != share {
			t.Errorf("%d parts: got the threshold %g for a share of %g, want %g", parts, got, r.ReviewShare, share)
		}
	}
}

func TestThresholdThatDecisionsRaisedStays(t *testing.T) {
	s := newScene()
	s.add(60, frame{}, 0.58)
	for i := range 10 {
		name := fmt.Sprint("added", i)
		s.plan.kept = append(s.plan.kept, models.TrainingImage{File: name, Added: true})
		s.Validation.Scores = append(s.Validation.Scores, teach.HeldOutScore{Name: name, Score: 0.6})
	}
	if got := s.threshold(s.Draft); math.Abs(got-0.58) > 1e-4 {
		t.Errorf("got %g, want 0.58", got)
	}
}

func TestDefectThatIsMissedOutOfFoldIsATradeOff(t *testing.T) {
	s := newScene()
	s.add(1, calledDefect, 0.3)
	s.Scores[s.known[0].Key()] = 0.8
	at := s.threshold(s.Draft)
	if r := s.at(s.Draft, at, callsAt(s.Scores, at)); r.Outcome != OutcomeTradeOff {
		t.Errorf("got %+v, want a trade-off", r)
	}
}

func TestCapIsAShareOfParts(t *testing.T) {
	secondView := func(kept bool) func(*scene, int, *linePart) {
		return func(s *scene, i int, p *linePart) {
			f := frame{Frame: worker.Frame{ID: p.frames[0].ID + "b"}, usable: kept}
			p.frames = append(p.frames, f)
			p.runs = 2
			if kept {
				s.Scores[f.Key()] = 0.4 - float64(i)/1000
			}
		}
	}
	for name, tc := range map[string]struct {
		change func(s *scene, i int, p *linePart)
		want   float64
	}{
		"a stated share":         {func(s *scene, _ int, _ *linePart) { s.line.stated = 0.2 }, 0.36},
		"too few parts":          {func(s *scene, _ int, _ *linePart) { s.line.parts = s.line.parts[:49] }, 0.5},
		"no image is kept":       {func(s *scene, _ int, _ *linePart) { clear(s.Scores) }, 0.5},
		"another model's region": {func(_ *scene, _ int, p *linePart) { p.runs = 2 }, 0.395},
		"two views":              {secondView(true), 0.395},
		"one is not kept":        {secondView(false), 0.395},
		"mostly high scores are kept": {func(s *scene, i int, p *linePart) {
			if i < 160 && i%40 != 0 {
				delete(s.Scores, p.frames[0].Key())
			}
		}, 0.39},
	} {
		s := newScene()
		parts := s.line.parts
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
	earlier := newFrame(decided("earlier", "bad", inspection.RealDefect), nil)
	p := product{model: &models.Model{}, recipes: map[string]*inspection.Recipe{"": {}}}
	pl := newPlan(models.Training{}, []frame{earlier})
	if got := p.lineParts(results, pl, []string{"/"}); len(got) != 3 {
		t.Errorf("at a station with carriers: got %d parts, want all three", len(got))
	}
	got := p.lineParts(results, pl, nil)
	if len(got) != 2 || len(got[0].frames) != 2 || len(got[1].frames) != 2 {
		t.Errorf("got %+v, want two parts with two views each", got)
	}
}

func TestEscapesCountOnlyIndependentDefects(t *testing.T) {
	s := newScene()
	s.add(9, calledDefect, 0.8)
	s.add(1, escape, 0.3)
	s.add(3, badSample, 0.8)
	s.add(1, badSample, 0.3)
	if got := s.report(worker.Trained{Draft: s.Draft}, nil).Expected.Escapes; got.Count != 1 || got.Of != 4 {
		t.Errorf("got %+v, want 1 of the 4 samples", got)
	}
}

func TestRejectAtFailsNoHeldOutGoodPart(t *testing.T) {
	for highestGood, want := range map[float64]float64{0.3: 0.52, 0.611: 0.64, 0.79: inspection.NeverReject} {
		scores := []teach.HeldOutScore{{Score: highestGood}, {Score: 0.8, Defective: true}}
		if got := rejectAt(teach.Validation{Labelled: true, Defective: 1, Scores: scores}); got != want {
			t.Errorf("good parts up to %g: got %g, want %g", highestGood, got, want)
		}
	}
}

func TestExpectedFalseCallsCountParts(t *testing.T) {
	p := &plan{parts: partGroups{}}
	var v teach.Validation
	for i, name := range []string{"A1", "A2", "B1", "A3"} {
		p.kept = append(p.kept, models.TrainingImage{File: name, Part: []string{name[:1]}})
		v.Scores = append(v.Scores, teach.HeldOutScore{Name: name, Score: float64(i)})
	}
	if got := p.firstGoodScores(v); len(got) != 2 || got[0] != 0 || got[1] != 2 {
		t.Errorf("got %v, want the scores of A1 and B1", got)
	}
}
