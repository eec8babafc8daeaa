package eval

import (
	"fmt"
	"math"

	"github.com/assay-vision/assay/inspection/stats"
)

// MaxMissed is the fraction of bad parts that a newly trained model may miss without causing a warning.
const MaxMissed = 0.2

// UpperLimit says how high the true error rate could be, given `count` errors in `parts` tested parts. For example, 0
// errors in 10 parts gives "3 in 10". A limit that is not close to a whole tenth is rounded up to "N in 100".
//
// The limit is the upper end of the two-sided 95 % Clopper-Pearson interval. Keep this function in sync with the web
// console's confidence.ts; both are tested with testdata/limits.json.
func UpperLimit(count, parts int) string {
	limit := stats.RateOf(count, parts).High
	if tenths := math.Round(10 * limit); math.Abs(tenths/10-limit) < min(0.01, limit/20) {
		return fmt.Sprintf("%.0f in 10", tenths)
	}
	return fmt.Sprintf("%.0f in 100", math.Ceil(100*limit))
}

// BadPartsNeeded returns how many bad parts must be tested to show with confidence that the miss rate is at most
// MaxMissed, given the number of misses in that test. For example, BadPartsNeeded(0) is 17.
func BadPartsNeeded(missed int) int {
	parts := int(float64(missed) / MaxMissed)
	for stats.RateOf(missed, parts).High > MaxMissed {
		parts++
	}
	return parts
}
