package recipe

import (
	"fmt"
	"strconv"

	"github.com/assay-vision/assay/inspection"
)

// detector parses the key "detector" of a recipe or a tool.
func (d *recipeParser) detector(o object) inspection.DetectorUse {
	if !o.has("detector") {
		return ""
	}
	if o.has("sort") {
		d.fail(o.at("detector"), o.name("detector"), "keep one of the two", "sort is set as well")
	}
	return inspection.DetectorUse(o.choice("detector",
		string(inspection.DetectorCount), string(inspection.DetectorFinder), string(inspection.DetectorDefects)))
}

// Detector reads the key "detector". The result is empty if the key is absent.
func (s Settings) Detector() inspection.DetectorUse { return s.parser.detector(s.object) }

// AddCount returns a recipe's YAML with a new rule, which expects exactly n objects of a class from a taught detector.
// The tool is empty for a recipe without tools, and must have no rule for the class yet. The errors are as in SetLimit.
func AddCount(text []byte, tool, class string, n int) ([]byte, error) {
	path := []string{"classes", strconv.Quote(class)}
	if tool != "" {
		path = append([]string{"tools", tool}, path...)
	}
	return setScalars(text, path, fmt.Sprintf("{expect: %d, doubtful_at: %g}", n, inspection.DoubtfulScore))
}
