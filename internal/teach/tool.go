package teach

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/taught"
)

// partFalseCalls is the share of good parts that all regions together may call, where no defects say better.
const partFalseCalls = 0.1

// ToolSide returns Request.Side for the model of a recipe's tools: about the size of its largest region, since
// enlarging adds no detail.
func ToolSide(r *inspection.Recipe, model string, grade taught.Grade) int {
	area := 0.0
	for _, g := range r.Regions {
		if r.Tools[g.Tool].Model.Name == model {
			area = max(area, g.Box().W()*g.Box().H())
		}
	}
	return min(max(int(math.Sqrt(area)), taught.MinSide), grade.DefaultSide())
}

// ShareFalseCalls sets the threshold of a tool's model, unless defects have set it. Each of the recipe's regions is one
// more chance of a false call, so they share the rate (Bonferroni). Call it before Version.
func (m *Model) ShareFalseCalls(r *inspection.Recipe) error {
	regions := 0
	for _, g := range r.Regions {
		if r.Tools[g.Tool].Model.Name != "" {
			regions++
		}
	}
	if m.Validation.Balanced || regions == 0 {
		return nil
	}
	return m.Rethreshold(scoreAboveGood(m.Validation, partFalseCalls/float64(regions)))
}

// scoreAboveGood returns the score that this share of later good images will reach, or just above all that were seen if
// they are too few to tell.
func scoreAboveGood(v Validation, share float64) float64 {
	var good []float64
	for _, s := range v.Scores {
		if !s.Defective {
			good = append(good, s.Score)
		}
	}
	slices.Sort(good)
	rank := min(int(math.Ceil((1-share)*float64(len(good)+1))), len(good))
	const margin = 0.001 // a score at the threshold is called
	return good[rank-1] + margin
}
