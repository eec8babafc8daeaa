package teach

import (
	"fmt"
	"math"

	"github.com/assay-vision/assay/inspection/stats"
)

// MaxMissed is the share of missed bad parts above which teaching warns.
const MaxMissed = 0.2

// UpperLimit puts into words the upper end of the two-sided 95 % Clopper-Pearson interval of count errors among so many
// parts: "3 in 10" for 0 of 10. It uses tenths only where they are nearly exact, and otherwise
// rounds up to hundredths. The page does the same in confidence.ts, and testdata/limits.json tests both.
func UpperLimit(count, parts int) string {
	limit := stats.RateOf(count, parts).High
	if tenths := math.Round(10 * limit); math.Abs(tenths/10-limit) < min(0.01, limit/20) {
		return fmt.Sprintf("%.0f in 10", tenths)
	}
	return fmt.Sprintf("%.0f in 100", math.Ceil(100*limit))
}

// BadPartsNeeded returns the smallest number of bad parts among which so many misses have an upper limit of at most
// MaxMissed. Without a miss, that is 17.
func BadPartsNeeded(missed int) int {
	parts := int(float64(missed) / MaxMissed)
	for stats.RateOf(missed, parts).High > MaxMissed {
		parts++
	}
	return parts
}
