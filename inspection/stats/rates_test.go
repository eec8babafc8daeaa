package stats

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// The limits were solved in Python, from full binomial sums with exact coefficients.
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

// Operators decide half of the calls and a twentieth of the passed frames. Their plain ratio would be far off.
func TestLineErrorsCoverTheTrueRates(t *testing.T) {
	const lines, frames, defective, falseCalls, escapes = 200, 4000, 0.05, 0.04, 0.2
	random := rand.New(rand.NewPCG(1, 2))
	var missed int
	var sum [2]float64
	for range lines {
		var called, passed inspection.ReviewedFrames
		for range frames {
			bad := random.Float64() < defective
			stratum := &passed
			looked := 0.05
			if x := random.Float64(); bad && x >= escapes || !bad && x < falseCalls {
				stratum = &called
				looked = 0.5
			}
			switch stratum.Frames++; {
			case random.Float64() >= looked:
			case bad:
				stratum.Defective++
			default:
				stratum.Good++
			}
		}
		got := LineErrors(called, passed)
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
	type frames = inspection.ReviewedFrames
	got := LineErrors(frames{Frames: 9, Good: 4, Defective: 5}, frames{Frames: 500})
	if got.Escapes.Of+got.FalseCalls.Of > 0 {
		t.Errorf("without spot checks: got %+v, want unknown rates", got)
	}
	if got := LineErrors(frames{}, frames{Frames: 10, Good: 10}); got.FalseCalls != RateOf(0, 10) ||
		got.Escapes.Of > 0 {
		t.Errorf("without calls: got %+v, want 0 of 10 false calls, and unknown escapes", got)
	}
}
