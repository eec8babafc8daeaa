package teach

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

// decision says what an operator's decision teaches a model.
type decision struct {
	regions []string // regions lists the model's regions that the decision labels. The whole frame is the region "".
	// operators and dispositions are recorded with the training image, so that a later withdrawal can be noticed.
	operators, dispositions []string
}

// decisionOn returns the operator's decision that has given an image its label. The result `stands` is false if there
// is none. The label alone does not show that, because it may be an engineer's, and because a collection that is
// protected by a release rule keeps the label of a withdrawn decision.
func (c choice) decisionOn(it inspection.TestItem, r *inspection.Recipe, model string) (d decision, stands bool) {
	d.regions = decidedRegions(it, r, model)
	result, known := c.labels.results[it.Result]
	if !known { // The result has expired, or belongs to the plant from which the product was imported.
		isBad := it.Kind.Truth() == inspection.TruthDefective
		if im, isLearned := c.learnedDecisions[it.Result]; isLearned && it.Result != "" && im.Defective() == isBad {
			d.operators = im.Operators
			d.dispositions = im.Dispositions
			return d, true
		}
		d.operators = []string{it.By}
		return d, it.FromProduction() && !it.Pinned
	}
	for _, x := range result.Dispositions {
		if x.Bulk == "" {
			d.dispositions = append(d.dispositions, x.ID)
		}
	}
	for _, x := range inspection.IndividualDispositions(result.Dispositions) {
		d.operators = append(d.operators, x.Operator)
	}
	d.operators = slices.Compact(slices.Sorted(slices.Values(d.operators)))
	return d, truth.Kind(result, nil).Truth() == it.Kind.Truth()
}

// decidedRegions returns those of a model's regions about which a decision says something:
//   - A false call labels only the regions in which it was made, because an operator who clears dust at a gauge has not
//     searched the surface for scratches. A spot check that was judged good labels all regions.
//   - A confirmed defect labels its region. Training finds the region of a drawn defect by its box.
//   - A part that was judged bad as a whole labels no region, unless it has only one.
func decidedRegions(it inspection.TestItem, r *inspection.Recipe, model string) []string {
	all := regionsOf(r, model, it.Frame.View)
	named := it.Decided.Cleared
	switch isGood := it.Kind.Truth() == inspection.TruthGood; {
	case len(r.Tools) == 0, it.Kind == inspection.TestGood && len(named) == 0:
		return all
	case isGood:
	case len(it.Decided.Confirmed) > 0:
		named = it.Decided.Confirmed
	case len(it.Boxes) > 0 || len(r.ToolRegions(it.Frame.View)) == 1:
		return all
	default:
		return nil
	}
	return slices.DeleteFunc(all, func(region string) bool {
		return !slices.ContainsFunc(named, func(c inspection.Characteristic) bool { return c.Region == region })
	})
}
