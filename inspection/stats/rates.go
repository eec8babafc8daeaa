package stats

import (
	"math"

	"github.com/assay-vision/assay/inspection"
)

// alpha is the probability that an interval misses the true rate, at most.
const alpha = 0.05

// RateOf returns count/of with its exact (Clopper-Pearson) 95 % interval.
func RateOf(count, of int) inspection.Rate { return exactRate(count, of, alpha) }

func exactRate(count, of int, miss float64) inspection.Rate {
	r := inspection.Rate{High: 1, Count: count, Of: of}
	if of > 0 {
		r.Value = float64(count) / float64(of)
		r.Low = 1 - upperLimit(of-count, of, miss/2)
		r.High = upperLimit(count, of, miss/2)
	}
	return r
}

// upperLimit finds by bisection the rate at which k or fewer events in n trials have the probability tail.
func upperLimit(k, n int, tail float64) float64 {
	low := float64(k) / float64(n)
	high := 1.0
	for high-low > 1e-10 {
		if p := (low + high) / 2; binomialCDF(k, n, p) > tail {
			low = p
		} else {
			high = p
		}
	}
	return high
}

// binomialCDF needs k/n < p < 1. The terms then fall from k downwards, so the sum can stop early.
func binomialCDF(k, n int, p float64) (sum float64) {
	logFactorial := func(n int) float64 {
		v, _ := math.Lgamma(float64(n + 1))
		return v
	}
	logChoose := logFactorial(n) - logFactorial(k) - logFactorial(n-k)
	term := math.Exp(logChoose + float64(k)*math.Log(p) + float64(n-k)*math.Log1p(-p))
	for ; k >= 0 && term > 1e-15*sum; k-- {
		sum += term
		term *= float64(k) / float64(n-k+1) * (1 - p) / p
	}
	return sum
}

// LineErrors estimates both error rates from a stratified sample: the decided frames of each verdict stand for all
// frames with that verdict. Each stratum gets an exact 97.5 % interval, so that both hold together at 95 %
// (Bonferroni). A rate is unknown while a stratum has frames and no decision.
func LineErrors(called, passed inspection.ReviewedFrames) inspection.ErrorRates {
	goodCalled := extrapolate(called.Good, called)
	goodPassed := extrapolate(passed.Good, passed)
	badCalled := extrapolate(called.Defective, called)
	badPassed := extrapolate(passed.Defective, passed)
	for _, s := range []inspection.ReviewedFrames{called, passed} {
		if s.Frames > 0 && s.Good+s.Defective == 0 {
			return inspection.ErrorRates{FalseCalls: RateOf(0, 0), Escapes: RateOf(0, 0)}
		}
	}
	return inspection.ErrorRates{FalseCalls: shareOf(goodCalled, goodPassed), Escapes: shareOf(badPassed, badCalled)}
}

// extrapolate scales a count among the decided frames to all frames of the stratum. The result is in frames.
func extrapolate(count int, s inspection.ReviewedFrames) inspection.Rate {
	r := exactRate(count, s.Good+s.Defective, alpha/2)
	r.Value *= float64(s.Frames)
	r.Low *= float64(s.Frames)
	r.High *= float64(s.Frames)
	return r
}

// shareOf returns wrong/(wrong+right), where both are numbers of frames.
func shareOf(wrong, right inspection.Rate) inspection.Rate {
	if wrong.Count+right.Count == 0 {
		return RateOf(0, 0)
	}
	r := inspection.Rate{
		Value: wrong.Value / (wrong.Value + right.Value),
		Low:   wrong.Low / (wrong.Low + right.High),
		High:  wrong.High / (wrong.High + right.Low),
		Count: wrong.Count,
		Of:    wrong.Count + right.Count,
	}
	if wrong.High == 0 || right.High == 0 { // an empty stratum does not prove that the next frame is not in it
		simple := RateOf(r.Count, r.Of)
		r.Low = simple.Low
		r.High = simple.High
	}
	return r
}
