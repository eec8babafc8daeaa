package stats

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// LineFrame describes a production frame's verdict and the disposition on it.
type LineFrame struct {
	Passed    bool    // the frame passed in production
	SpotCheck bool    // SpotCheck is true if the frame passed and was picked at random for review.
	Chance    float64 // Chance is the probability that the frame had of being picked for a spot check.
	Ejected   bool    // Ejected is true if the frame failed without entering the review queue (eject_only).
	// Truth says whether operators found the frame good or defective. Any other value counts as undecided.
	Truth inspection.Truth
	// Missed is true if the frame would pass with the thresholds being evaluated. With the production thresholds,
	// Missed equals Passed.
	Missed bool
}

// LineSample estimates a production line's error rates from the frames that operators reviewed. The zero value is an
// empty sample.
//
// Frames are not equally likely to be reviewed, so it uses stratified sampling (ADR 0177). Frames with reported defects
// form one stratum. Passed frames are split into strata by their chance of a random spot check. There is no estimate
// without spot checks, or until every stratum has a reviewed frame.
//
// Ejected frames form a stratum of their own. Otherwise the decisions on doubtful frames, which are often false calls,
// would be extrapolated to clear failures that nobody has seen.
type LineSample struct{ strata []stratum }

type stratum struct {
	passed        bool
	ejected       bool
	chance        float64
	frames, drawn int
	// These count the reviewed frames by outcome: no defect (good), a defect that Assay detected (found), or a defect
	// that Assay overlooked (missed).
	good, found, missed int
}

func (s stratum) decided() int { return s.good + s.found + s.missed }

// minEjectedDecisions keeps a few hand-picked false calls from being extrapolated to all ejected frames.
const minEjectedDecisions = 20

func (s stratum) lacksDecisions() bool {
	return s.decided() == 0 || s.ejected && s.decided() < min(s.frames, minEjectedDecisions)
}

// weight returns the number of frames that each reviewed frame represents.
func (s stratum) weight() float64 { return float64(s.drawn) / float64(s.decided()) / s.chance }

// Add adds n frames like f to the sample. It ignores an operator's review of a passed frame unless that was a random
// spot check (f.SpotCheck), because hand-picked frames would bias the estimate.
func (l *LineSample) Add(f LineFrame, n int) {
	if !f.Passed {
		f.Chance = 1
	}
	if f.Chance == 0 {
		return
	}
	at := slices.IndexFunc(l.strata, func(s stratum) bool {
		return s.passed == f.Passed && s.ejected == f.Ejected && s.chance == f.Chance
	})
	if at < 0 {
		at = len(l.strata)
		l.strata = append(l.strata, stratum{passed: f.Passed, ejected: f.Ejected, chance: f.Chance})
	}
	s := &l.strata[at]
	s.frames += n
	if f.Passed && !f.SpotCheck {
		return
	}
	s.drawn += n
	switch {
	case f.Truth == inspection.TruthGood:
		s.good += n
	case f.Truth != inspection.TruthDefective:
	case f.Missed:
		s.missed += n
	default:
		s.found += n
	}
}

func (l *LineSample) known() bool {
	return slices.ContainsFunc(l.strata, func(s stratum) bool { return s.passed }) &&
		!slices.ContainsFunc(l.strata, stratum.lacksDecisions)
}

// FalseCalls estimates the fraction of good frames that were wrongly flagged, with a 95 % confidence interval. It
// computes an interval for each stratum of the sample, and combines them with a Bonferroni correction.
func (l *LineSample) FalseCalls() inspection.Rate {
	if !l.known() {
		return RateOf(0, 0)
	}
	// Estimate the number of good frames that were wrongly flagged (called) and the number that passed. Here the Rate
	// type contains counts, not fractions.
	var called, passed inspection.Rate
	miss := alpha / float64(len(l.strata))
	for _, s := range l.strata {
		// Treat the number of false calls as Poisson rather than binomial, because the number of flagged frames is not
		// fixed.
		if !s.passed {
			var c weightedCount
			c.add(s.good, s.weight())
			called.Count += s.good
			called.Value += c.total
			called.Low += c.lower(miss)
			called.High += c.upper(miss)
			continue
		}
		good := exactRate(s.good, s.decided(), miss)
		passed.Count += s.good
		passed.Value += good.Value * float64(s.frames)
		passed.Low += good.Low * float64(s.frames)
		passed.High += good.High * float64(s.frames)
	}
	return shareOf(called, passed)
}

// Escapes estimates the share of defective frames that the inspection missed: missed / (missed + found). Both totals
// are extrapolated from the sample (Horvitz-Thompson), with the gamma confidence interval of Fay and Feuer (1997). The
// rate is unknown until the sample contains a defect.
func (l *LineSample) Escapes() inspection.Rate {
	if !l.known() {
		return RateOf(0, 0)
	}
	var missed weightedCount
	found := weightedCount{maxWeight: 1}
	for _, s := range l.strata {
		if s.passed || s.missed > 0 {
			missed.add(s.missed, s.weight())
		}
		if !s.passed || s.found > 0 {
			found.add(s.found, s.weight())
		}
	}
	if missed.seen+found.seen == 0 {
		return RateOf(0, 0)
	}
	return inspection.Rate{
		Value: missed.total / (missed.total + found.total),
		Low:   1 - upperShare(found, missed),
		High:  upperShare(missed, found),
		Count: missed.seen,
		Of:    missed.seen + found.seen,
	}
}

// weightedCount is a weighted sum of Poisson counts.
type weightedCount struct {
	seen                       int
	total, variance, maxWeight float64
}

func (c *weightedCount) add(n int, weight float64) {
	c.seen += n
	c.total += float64(n) * weight
	c.variance += float64(n) * weight * weight
	c.maxWeight = max(c.maxWeight, weight)
}

// lower and upper return a confidence interval for c.total, by Fay and Feuer's method. The argument miss is the error
// probability: for example, 0.05 gives at least 95 % confidence.
func (c *weightedCount) lower(miss float64) float64 {
	return gammaQuantile(miss/2, c.total, c.variance)
}

func (c *weightedCount) upper(miss float64) float64 {
	return gammaQuantile(1-miss/2, c.total+c.maxWeight, c.variance+c.maxWeight*c.maxWeight)
}

// upperShare returns the upper confidence limit of a / (a + b). It allows for the uncertainty of both counts, because
// treating b as exact understates the limit when the counts are small. The method is MOVER (Donner and Zou 2012).
func upperShare(a, b weightedCount) float64 {
	up := a.upper(alpha) - a.total
	down := b.total - b.lower(alpha)
	return bisect(0, 1, func(share float64) bool {
		return share*b.total-(1-share)*a.total < math.Hypot((1-share)*up, share*down)
	})
}
