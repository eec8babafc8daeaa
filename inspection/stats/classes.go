package stats

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

// ClassCounts says how often a classifier gave one class. Both numbers are equal if an image has only one region.
type ClassCounts struct {
	Regions int64 `json:"regions"` // Regions counts the regions and objects that have the class.
	Images  int64 `json:"images"`  // Images counts the images that have at least one such region or object.
}

// ToolClass identifies a class of one tool's classifier. Tool is empty in a recipe without tools.
type ToolClass struct{ Tool, Class string }

// Classes counts a frame's regions and objects by their class. If an operator has given another class, that class
// counts. A frame that was not judged completely counts for no class, because a dark image also gets an answer.
func Classes(r *inspection.Result) map[ToolClass]int64 {
	classes := inspection.ClassesOf(r.MeasuredRegions())
	if len(classes) == 0 || truth.ScoredJudgementIndex(*r) < 0 {
		return nil
	}
	counts := map[ToolClass]int64{}
	for _, c := range classes {
		counts[ToolClass{c.Tool, c.Name}]++
	}
	return counts
}
