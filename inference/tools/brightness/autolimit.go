package brightness

import "github.com/assay-vision/assay/inspection/autolimit"

// AdjustableLimits implements autolimit.Adjustable. The scale excludes 0 and 255, because those limits would allow an
// all-black or all-white frame.
func (c checker) AdjustableLimits() []autolimit.Limit {
	return []autolimit.Limit{{
		Readings:   c.NumberNames(),
		Min:        "min",
		Max:        "max",
		Margin:     minProposedMargin,
		Share:      proposedShare,
		Lowest:     1,
		Highest:    254,
		IsConstant: true,
	}}
}
