package learn

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// scene has 20 first images that score 0.21 to 0.40, the false calls a, b and c, the defects u to z, and 10 passed
// parts. The active version calls all that were decided, except y. The candidate is right on all, but for the scores
// that are given. A name that ends in ' is a defect's out-of-fold score.
func scene(scores map[string]float64, contradicted string) (*comparison, worker.Draft) {
	c := &comparison{plan: &plan{}, active: calls{}, carried: teach.ProposedScore}
	d := worker.Draft{Scores: map[string]float64{}}
	v := &d.Validation
	score := func(name string, usual float64) float64 {
		if s, ok := scores[name]; ok {
			return s
		}
		return usual
	}
	for i := range 20 {
		c.plan.kept = append(c.plan.kept, models.TrainingImage{File: fmt.Sprint("first", i)})
		v.Scores = append(v.Scores, teach.HeldOutScore{Name: c.plan.kept[i].File, Score: 0.21 + float64(i)/100})
	}
	for name := range strings.SplitSeq("abcuvwxyz0123456789", "") {
		f := frame{Frame: worker.Frame{ID: inspection.ResultID(name)}}
		c.active[name] = callAt(0.7, 0.5)
		switch {
		case name < "a":
			c.control.passed = append(c.control.passed, f)
			c.active[name] = callAt(0.3, 0.5)
			d.Scores[name] = score(name, 0.3)
			continue
		case name < "u":
			f.label = good
			v.Scores = append(v.Scores, teach.HeldOutScore{Name: name, Score: score(name, 0.3)})
		default:
			f.label = defective
			c.known = append(c.known, f)
			d.Scores[name] = score(name, 0.8)
			v.Scores = append(v.Scores,
				teach.HeldOutScore{Name: name, Defective: true, Score: score(name+"'", score(name, 0.8))})
		}
		c.plan.heldOut = append(c.plan.heldOut, f)
	}
	c.active["y"] = callAt(0.3, 0.5)
	c.control.callRate = 0.1
	v.Good = 23
	v.Defective = 6
	v.Balanced = true
	v.Contradicted = []teach.HeldOutScore{{Name: contradicted}}
	return c, d
}

func TestThresholdAndOutcome(t *testing.T) {
	type scores = map[string]float64
	same := scores{"a": 0.7, "b": 0.7, "c": 0.7, "y": 0.3}
	callsAll := maps.Clone(same)
	for _, name := range "y0123456789" {
		callsAll[string(name)] = 0.7
	}
	for _, tc := range []struct {
		name         string
		scores       scores
		contradicted string
		threshold    float64
		outcome      Outcome
	}{
		{"right on all", nil, "", 0.5, OutcomeBetter},
		{"no different", same, "", 0.5, OutcomeNotBetter},
		{"calls everything", callsAll, "", 0.5, OutcomeNotBetter},
		{"other false calls", scores{"0": 0.7, "1": 0.7}, "", 0.5, OutcomeNotBetter},
		{"a lower threshold keeps a defect", scores{"x": 0.49}, "", 0.47, OutcomeBetter},
		{"and one that is missed out of fold", scores{"x'": 0.45}, "", 0.43, OutcomeBetter},
		{"a defect that nobody found sets none", scores{"y": 0.45}, "", 0.5, OutcomeBetter},
		{"nor does a doubtful label", scores{"x'": 0.45}, "x", 0.5, OutcomeTradeOff},
		{"an out-of-fold defect costs too much", scores{"x'": 0.39}, "", 0.5, OutcomeTradeOff},
		{"a defect among the good parts", scores{"x": 0.3}, "", 0.5, OutcomeLosesDefects},
		{"keeping it calls passed parts", scores{"x": 0.45, "0": 0.46, "1": 0.46}, "", 0.5, OutcomeLosesDefects},
	} {
		c, d := scene(tc.scores, tc.contradicted)
		got := c.threshold(d)
		r := c.predict(d, got)
		if math.Abs(got-tc.threshold) > 1e-9 || r.Outcome != tc.outcome {
			t.Errorf("%s: got %g and %+v, want %g and %s", tc.name, got, r, tc.threshold, tc.outcome)
		}
		if lost := slices.ContainsFunc(r.Lost, func(l ImageLabel) bool { return l.Result == "x" }); lost !=
			(tc.outcome == OutcomeLosesDefects) {
			t.Errorf("%s: the report names %v as lost", tc.name, r.Lost)
		}
	}
}

func TestThresholdInForceCarriesOverUntilDefectsAreKnown(t *testing.T) {
	p := product{recipes: map[string]*inspection.Recipe{
		"part": {Classes: map[string]inspection.ClassRule{"*": {ReviewAt: 0.6}, "dust": {Ignore: true}}},
	}}
	c, d := scene(nil, "")
	c.carried = carriedThreshold(p, models.Training{Threshold: 0.6})
	if got := c.threshold(d); got != 0.5 {
		t.Errorf("with six defects: got %g, want that of training", got)
	}
	d.Validation.Balanced = false // the six images show fewer parts
	if got := c.threshold(d); math.Abs(got-2.25/3.25) > 1e-9 {
		t.Errorf("with too few: got %g, want 1.5 times 1.5 times the first distance", got)
	}
}

func TestThresholdRisesToHoldTheLinesFalseCallRate(t *testing.T) {
	for _, tc := range []struct {
		name          string
		falseCalls    int // score 0.501, 0.505, 0.509 and so on
		rate          float64
		passed        float64 // the score of one of the ten passed parts
		defect, shift float64
		want          float64
	}{
		{"a quarter is called", 20, 0.25, 0.3, 0.8, 0, 0.55}, // 7 remain: 0.25 * 8/21 is below 0.1
		{"a passed part is called now", 20, 0.25, 0.56, 0.8, 0, 0.562},
		{"the rate holds already", 20, 0.08, 0.3, 0.8, 0, 0.5},
		{"too few false calls", 9, 0.25, 0.3, 0.8, 0, 0.5},
		{"a known defect is in the way", 20, 0.25, 0.3, 0.55, 0, 0.53},
		{"unknown defects bound it", 20, 0.25, 0.3, 0.8, 0.2, maxRaised},
	} {
		c, d := scene(map[string]float64{"0": tc.passed, "y": tc.defect}, "") // the active version misses y
		d.Validation.Balanced = false
		c.control.callRate = tc.rate
		c.control.falseCallRate = tc.rate
		c.plan.heldOut = slices.DeleteFunc(c.plan.heldOut, func(f frame) bool { return f.label == good })
		for i := range tc.falseCalls {
			f := frame{Frame: worker.Frame{ID: inspection.ResultID(fmt.Sprint("false", i))}, label: good}
			c.plan.heldOut = append(c.plan.heldOut, f)
			c.active[f.Key()] = call{judged: true, called: true}
			s := teach.HeldOutScore{Name: f.Key(), Score: 0.501 + 0.004*float64(i) + tc.shift}
			d.Validation.Scores = append(d.Validation.Scores, s)
		}
		if got := c.threshold(d); math.Abs(got-tc.want) > 1e-9 {
			t.Errorf("%s: got %g, want %g", tc.name, got, tc.want)
		}
	}
}

func TestRejectAtFailsNoHeldOutGoodPart(t *testing.T) {
	for highestGood, want := range map[float64]float64{0.3: 0.52, 0.611: 0.64, 0.79: inspection.NeverReject} {
		if _, d := scene(map[string]float64{"a": highestGood}, ""); rejectAt(d.Validation) != want {
			t.Errorf("good parts up to %g: got %g, want %g", highestGood, rejectAt(d.Validation), want)
		}
	}
}
