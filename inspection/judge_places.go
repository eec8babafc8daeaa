package inspection

import (
	"fmt"
	"slices"
)

// MaxPlaces is the largest number of separate places that a measuring tool marks in one region.
const MaxPlaces = 20

// ClassMoreDefects is the class of a defect that covers a whole region, and stands for the faulty places beyond
// MaxPlaces. Without it, an operator who clears all marked places would also clear the places that were never shown.
const ClassMoreDefects = "more_defects"

// callPlaces reports each value outside its limits, and each of the tool's own defects, as a defect at its place.
func (c *evaluation) callPlaces(result ToolResult) {
	places := 0
	unmarked := Review
	mark := func(d Defect, note string) {
		if places++; places <= MaxPlaces {
			c.call(d, note)
		} else {
			unmarked = Strictest(unmarked, d.Verdict)
		}
	}
	for _, v := range slices.Concat(result.Values, result.OtherPlaces) {
		if class := v.Fault(); class != "" && v.isValid() {
			d := c.defectAt(class, v.Place)
			d.Value = new(v)
			mark(d, v.String())
		}
	}
	for _, found := range result.Defects {
		d := c.defectAt(found.Class, found.Place)
		d.Fill = found.Fill
		if found.Review {
			d.Verdict = Review
		}
		mark(d, found.Detail)
	}
	if places > MaxPlaces {
		d := c.regionDefect(ClassMoreDefects)
		d.Verdict = unmarked
		c.call(d, fmt.Sprintf("only %d of %d faulty places are marked", MaxPlaces, places))
	}
}
