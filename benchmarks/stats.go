package benchmarks

import (
	"fmt"
	"math"
	"slices"
)

// drift is how far the raw figures before and after a run may lie apart, as a share of the smaller one.
const drift = 0.10

// pair is one served figure beside what was measured for comparison right before and after it.
type pair struct {
	figure        float64
	before, after float64
	fault         string // why it is void whatever the comparison says
}

// void says why a pair says nothing, or "".
func (p pair) void() string {
	smaller := min(p.before, p.after)
	switch {
	case p.fault != "":
		return p.fault
	case !(smaller > 0) || math.IsInf(max(p.before, p.after), 0):
		return "the comparison measured nothing"
	case math.Abs(p.before-p.after) > drift*smaller:
		return fmt.Sprintf("the comparison moved by %.1f %%", 100*math.Abs(p.before-p.after)/smaller)
	}
	return ""
}

// raw is what the figure is compared with.
func (p pair) raw() float64 { return (p.before + p.after) / 2 }

// spread is a median with the least and the largest value.
type spread struct {
	Median float64 `json:"median"`
	Min    float64 `json:"min"`
	Max    float64 `json:"max"`
}

// spreadOf returns the spread of values; of none, all NaN.
func spreadOf(values []float64) spread {
	if len(values) == 0 {
		return spread{math.NaN(), math.NaN(), math.NaN()}
	}
	v := slices.Clone(values)
	slices.Sort(v)
	middle := v[len(v)/2]
	if len(v)%2 == 0 {
		middle = (v[len(v)/2-1] + middle) / 2
	}
	return spread{middle, v[0], v[len(v)-1]}
}

// medianInterval returns a confidence interval of at least 90 % for the median of independent values. It is the sign
// test's, so it assumes no distribution. ok is false for fewer than five values, which give none.
func medianInterval(values []float64) (low, high float64, ok bool) {
	v := slices.Sorted(slices.Values(values))
	n := len(values)
	// exactly is the chance that just k values lie below the median, atMost that no more do.
	exactly := math.Pow(0.5, float64(n))
	for k, atMost := 0, exactly; atMost <= 0.05 && k < n/2; k++ {
		low = v[k]
		high = v[n-1-k]
		ok = true
		exactly *= float64(n-k) / float64(k+1)
		atMost += exactly
	}
	return low, high, ok
}

// judged is what a list of pairs comes to.
type judged struct {
	figure spread // of the pairs that are not void
	raw    spread // of all
	valid  []float64
	voids  []string
}

// judge takes the pairs that are not void; of gives a pair's figure from its own and the comparison's.
func judge(pairs []pair, of func(figure, raw float64) float64) judged {
	var j judged
	var raws []float64
	for i, p := range pairs {
		raws = append(raws, p.raw())
		if why := p.void(); why != "" {
			j.voids = append(
				j.voids,
				fmt.Sprintf("pair %d of %d void (it said %.4g): %s", i+1, len(pairs), of(p.figure, p.raw()), why),
			)
			continue
		}
		j.valid = append(j.valid, of(p.figure, p.raw()))
	}
	j.figure = spreadOf(j.valid)
	j.raw = spreadOf(raws)
	return j
}

// ratio is the figure over the comparison.
func ratio(figure, raw float64) float64 { return figure / raw }

// plain is the figure alone; the comparison only says whether the machine kept still.
func plain(figure, _ float64) float64 { return figure }
