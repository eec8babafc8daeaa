package stats

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// LineFrame is what the line and its operators made of a frame.
type LineFrame struct {
	Passed    bool             // on the line
	SpotCheck bool             // see inspection.Judgement
	Chance    float64          // inspection.Judgement.SpotCheckChance
	Truth     inspection.Truth // good or defective; any other counts as undecided
	Missed    bool             // by the thresholds that are rated; for those of the line it equals Passed
}

// LineSample estimates error rates from all frames of a stretch of production (ADR 0093). The calls are one stratum,
// and the passed frames of each chance another. Within a stratum, the decided frames stand for the undecided ones. Both
// rates are unknown without spot checks, and while a stratum has no decision. The zero value is empty.
type LineSample struct{ strata []stratum }

type stratum struct {
	passed              bool
	chance              float64
	frames, drawn       int
	good, found, missed int // among those drawn
}

func (s stratum) decided() int { return s.good + s.found + s.missed }

// weight returns how many frames a decided one stands for.
func (s stratum) weight() float64 { return float64(s.drawn) / float64(s.decided()) / s.chance }

// Add counts n like frames. It ignores the truth of a passed frame that is no spot check: that is no random sample.
func (l *LineSample) Add(f LineFrame, n int) {
	if !f.Passed {
		f.Chance = 1
	}
	if f.Chance == 0 {
		return
	}
	at := slices.IndexFunc(l.strata, func(s stratum) bool { return s.passed == f.Passed && s.chance == f.Chance })
	if at < 0 {
		at = len(l.strata)
		l.strata = append(l.strata, stratum{passed: f.Passed, chance: f.Chance})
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
		!slices.ContainsFunc(l.strata, func(s stratum) bool { return s.decided() == 0 })
}

// FalseCalls returns the share of the good frames that the line called. The intervals of all strata hold together at
// 95 % (Bonferroni).
func (l *LineSample) FalseCalls() inspection.Rate {
	if !l.known() {
		return RateOf(0, 0)
	}
	var called, passed inspection.Rate // in frames
	miss := alpha / float64(len(l.strata))
	for _, s := range l.strata {
		if !s.passed { // a Poisson count, because the number of calls is random too
			var c weightedCount
			c.add(s.good, s.weight())
			called = inspection.Rate{Value: c.total, Low: c.lower(miss), High: c.upper(miss), Count: s.good}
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

// Escapes returns M / (M + D), where M and D are the Horvitz-Thompson totals of the missed and the found defects. Each
// has the gamma interval of Fay and Feuer (1997). The rate is unknown until a defect was seen.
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

// lower and upper are Fay and Feuer's limits. Together they miss the true total with the probability miss, at most.
func (c *weightedCount) lower(miss float64) float64 {
	return gammaQuantile(miss/2, c.total, c.variance)
}

func (c *weightedCount) upper(miss float64) float64 {
	return gammaQuantile(1-miss/2, c.total+c.maxWeight, c.variance+c.maxWeight*c.maxWeight)
}

// upperShare returns the upper limit of a / (a + b). It joins the limits of both by the method of variance estimates
// recovery (MOVER; Donner and Zou 2012). Taking b as exact would claim too much from a few calls.
func upperShare(a, b weightedCount) float64 {
	up := a.upper(alpha) - a.total
	down := b.total - b.lower(alpha)
	return bisect(0, 1, func(share float64) bool {
		return share*b.total-(1-share)*a.total < math.Hypot((1-share)*up, share*down)
	})
}
