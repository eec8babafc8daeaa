package teach

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/internal/teach/worker"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// unseenClasses lists, for each class, the regions in which it must fail but has no example. A classifier can recognise
// such a region by its surroundings, and give it the usual class whatever it shows (ADR 0196).
func unseenClasses(t worker.TrainTask, sorted worker.Sorted) (unseen []*assayv1.ClassRegions) {
	seen := map[[2]string]bool{}
	for _, e := range t.New {
		if _, isTaught := sorted.Answers[e.Key()]; isTaught {
			seen[[2]string{e.Region, e.Origin.Class}] = true
		}
	}
	for _, class := range t.Classes {
		var regions []string
		for _, g := range t.For.Regions {
			tool := t.For.Tools[g.Tool]
			if tool.Classifier == nil || tool.Model.Name != t.Model || seen[[2]string{g.Name, class.Name}] {
				continue
			}
			// A tool may have its own name for the class, or none, in which case the class gives "unsure".
			own, _ := tool.Classifier.ByNumber(class.Number)
			if !tool.Classifier.MayPass(g, own.Name) && !slices.Contains(regions, g.Name) {
				regions = append(regions, g.Name)
			}
		}
		if len(regions) > 0 {
			unseen = append(unseen, &assayv1.ClassRegions{Class: class.Name, Regions: regions})
		}
	}
	return unseen
}

// classWarnings returns the notes that say why a classifier may be wrong although its confusion matrix is right.
func classWarnings(report *assayv1.ClassReport) (notes []string) {
	var pairs []string
	for _, pair := range report.GetBackgroundDiffers() {
		pairs = append(pairs, pair.GetFirst()+" from "+pair.GetSecond())
	}
	if len(pairs) > 0 {
		notes = append(notes, fmt.Sprintf("Warning: the background alone tells %s, so the model may judge the "+
			"background instead of the part. Photograph the classes in turn, in the same place and light, or draw the "+
			"region closer around the part.", abbreviatedList(pairs)))
	}
	for _, unseen := range report.GetUnseen() {
		notes = append(notes, fmt.Sprintf("Warning: the class %s must fail in these regions, which have no example of "+
			"it: %s. The model may know a region by its place, and pass that class there. Add images that show it there.",
			unseen.GetClass(), abbreviatedList(unseen.GetRegions())))
	}
	return notes
}
