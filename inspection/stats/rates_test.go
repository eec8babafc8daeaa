package stats

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// The expected confidence limits were computed independently in Python, from exact binomial sums.
func TestRateOfIsClopperPearson(t *testing.T) {
	for _, want := range []inspection.Rate{
		{Count: 0, Of: 0, Low: 0, High: 1},
		{Count: 0, Of: 30, Low: 0, High: 0.1157033},
		{Count: 1, Of: 10, Low: 0.0025286, High: 0.4450161},
		{Count: 5, Of: 100, Low: 0.0164319, High: 0.1128349},
		{Count: 20, Of: 20, Low: 0.8315665, High: 1},
		{Count: 40, Of: 1000, Low: 0.0287276, High: 0.0540727},
	} {
		got := RateOf(want.Count, want.Of)
		if math.Abs(got.Low-want.Low) > 1e-6 || math.Abs(got.High-want.High) > 1e-6 {
			t.Errorf("got %+v, want %g to %g", got, want.Low, want.High)
		}
	}
}

// The confidence intervals must contain the true error rates even if only some parts are reviewed. Here, operators
// review half of the flagged parts, and half of the passed parts that were sampled for checking. The estimate must
// weight the reviewed parts accordingly.
func TestLineErrorsCoverTheTrueRates(t *testing.T) {
	const lines, frames, defective, falseCalls, escapes = 200, 4000, 0.05, 0.04, 0.2
	random := rand.New(rand.NewPCG(1, 2))
	var missed int
	var sum [2]float64
	for range lines {
		var sample LineSample
		for range frames {
			f := LineFrame{Truth: inspection.TruthGood, Passed: random.Float64() >= falseCalls, Chance: 0.1}
			if random.Float64() < defective {
				f.Truth = inspection.TruthDefective
				f.Passed = random.Float64() < escapes
			}
			f.Missed = f.Passed
			f.SpotCheck = f.Passed && random.Float64() < f.Chance
			if random.Float64() < 0.5 {
				f.Truth = inspection.TruthUndecided
			}
			sample.Add(f, 1)
		}
		got := inspection.ErrorRates{FalseCalls: sample.FalseCalls(), Escapes: sample.Escapes()}
		sum[0] += got.FalseCalls.Value / lines
		sum[1] += got.Escapes.Value / lines
		if got.FalseCalls.Low > falseCalls || got.FalseCalls.High < falseCalls ||
			got.Escapes.Low > escapes || got.Escapes.High < escapes {
			missed++
		}
	}
	if missed > lines/20 || math.Abs(sum[0]-falseCalls) > 0.002 || math.Abs(sum[1]-escapes) > 0.03 {
		t.Errorf("an interval missed on %d of %d lines, and the means are %v", missed, lines, sum)
	}
}

func TestLineErrorsClaimNothingWithoutEvidence(t *testing.T) {
	call := LineFrame{Truth: inspection.TruthDefective}
	check := LineFrame{Passed: true, SpotCheck: true, Chance: 0.15, Truth: inspection.TruthGood}
	for name, frames := range map[string][]LineFrame{
		"only calls":           {call},
		"no spot checks":       {call, {Passed: true}},
		"only returned parts":  {call, {Passed: true, Chance: 0.15, Truth: inspection.TruthDefective, Missed: true}},
		"an undecided stratum": {call, check, {Passed: true, SpotCheck: true, Chance: 0.025}},
		"undecided calls":      {{}, check},
		"undecided ejections":  {call, check, {Ejected: true}, {Ejected: true, Truth: inspection.TruthGood}},
	} {
		var sample LineSample
		for _, f := range frames {
			sample.Add(f, 10)
		}
		if sample.Escapes() != RateOf(0, 0) || sample.FalseCalls() != RateOf(0, 0) {
			t.Errorf("%s: got %+v and %+v, want unknown rates", name, sample.Escapes(), sample.FalseCalls())
		}
	}
	var sample LineSample
	sample.Add(check, 10)
	if sample.FalseCalls() != RateOf(0, 10) || sample.Escapes().Of > 0 {
		t.Errorf("without calls: got %+v, want 0 of 10 false calls, and unknown escapes", sample)
	}
}

func TestDecisionsInTheQueueDoNotStandForEjectedFrames(t *testing.T) {
	var sample LineSample
	sample.Add(LineFrame{Passed: true, SpotCheck: true, Chance: 1, Truth: inspection.TruthGood}, 90)
	sample.Add(LineFrame{Truth: inspection.TruthGood}, 10)
	sample.Add(LineFrame{Ejected: true, Truth: inspection.TruthDefective}, minEjectedDecisions)
	sample.Add(LineFrame{Ejected: true}, 500)
	if got := sample.FalseCalls(); got.Count != 10 || math.Abs(got.Value-0.1) > 1e-9 {
		t.Errorf("got %+v, want 10 false calls among 100 good frames", got)
	}
}

// Escapes uses Fay and Feuer's gamma confidence interval. With equal weights, that reduces to the exact Poisson
// interval, which is 1.6235 to 11.6683 for a count of 5. Here the 5 escapes are sampled at 10 %, so the expected bounds
// are ten times as large.
func TestEscapesHaveTheGammaInterval(t *testing.T) {
	const found = 1_000_000
	var sample LineSample
	sample.Add(LineFrame{Truth: inspection.TruthDefective}, found)
	sample.Add(LineFrame{Passed: true, SpotCheck: true, Chance: 0.1, Truth: inspection.TruthDefective, Missed: true}, 5)
	got := sample.Escapes()
	for want, rate := range map[float64]float64{16.235: got.Low, 50: got.Value, 116.683: got.High} {
		if missed := found * rate / (1 - rate); math.Abs(missed-want) > 0.01 {
			t.Errorf("got %g missed defects, want %g", missed, want)
		}
	}
}
