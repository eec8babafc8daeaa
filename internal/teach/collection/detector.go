package collection

import (
	"fmt"
	"maps"
	"slices"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/firstrecipe"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
)

// fitToDetector writes into recipe r what a newly taught detector needs. The argument `base` is the version that the
// new one replaces, or nil.
func fitToDetector(made *teach.Taught, r *inspection.Recipe, tool string, base *models.Model) error {
	switch made.Detected.Use {
	case inspection.DetectorFinder:
		return widenMargins(made, r, tool, base)
	case inspection.DetectorCount:
		return addCounts(made, r, tool, base)
	default:
		return nil
	}
}

// addCounts gives each new class of a detector the count that most of its images show. A rule that exists stays, and so
// does the absence of a rule that somebody has removed.
func addCounts(made *teach.Taught, r *inspection.Recipe, tool string, base *models.Model) (err error) {
	made.Detector = protobuf.CloneOf(made.Detector) // A repeated job shares the report with the first request.
	made.Detector.NewCounts = map[string]int32{}
	for _, class := range slices.Sorted(maps.Keys(made.Detector.GetClasses())) {
		_, hasRule := r.Tool(tool).Classes[class]
		if hasRule || base != nil && slices.Contains(base.Manifest.Labels, class) {
			continue
		}
		n := made.Detected.Counts[class]
		if made.Recipe.YAML, err = recipe.AddCount(made.Recipe.YAML, tool, class, n); err != nil {
			return fmt.Errorf("%w: the count of class %s cannot be written into the recipe (%s): "+
				"add the rule {expect: %d} under classes, and teach again", inspection.ErrRefused, class, err.Error(), n)
		}
		made.Detector.NewCounts[class] = proto.FromInt(n)
	}
	return nil
}

// widenMargins gives the crops of a finder's first version a wider margin if all its boxes have one size. Later versions
// leave the margin alone, because the models that check the objects have learned their crops.
func widenMargins(made *teach.Taught, r *inspection.Recipe, tool string, base *models.Model) (err error) {
	if base != nil || !made.Detector.GetSameSize() {
		return nil
	}
	margin := firstrecipe.ObjectMargin(made.Detected.BoxPx, true)
	for _, g := range r.Regions {
		if g.Each == nil || r.FinderOf(g).Tool != tool || g.Each.MarginPx >= margin {
			continue
		}
		if made.Recipe.YAML, err = recipe.SetObjectKey(made.Recipe.YAML, g.Name, "margin_px", margin); err != nil {
			return fmt.Errorf("%w: the margin cannot be written into region %s (%s): "+
				"give its key each margin_px: %g, and teach again", inspection.ErrRefused, g.Name, err.Error(), margin)
		}
	}
	return nil
}
