package colour

import "github.com/assay-vision/assay/inspection/autolimit"

// AdjustableLimits implements autolimit.Adjustable. The taught colour stays as it is.
func (checker) AdjustableLimits() []autolimit.Limit {
	return []autolimit.Limit{
		{Readings: []string{"delta_e"}, Max: "max_delta_e", Margin: proposedDeltaE, Highest: 50, Decimals: 1},
	}
}
