package gauge

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// convert implements recipe.ToolKind.Convert for the gauges of Assay 0.4 that had no calipers. Their edge finder placed
// an edge slightly differently, so each master loses its reading and must be measured again.
func convert(gauge recipe.Keys) inspection.Problem {
	if gauge.Has("caliper") || !gauge.Has("max_deviation") {
		return inspection.Problem{}
	}
	common := map[string]any{"pick": pickStrongest, "min_contrast": defaultContrast}
	if gauge.Has("min_contrast") {
		common["min_contrast"] = gauge.Remove("min_contrast")
	}
	edge := gauge.Remove("edge")
	if gauge.Has("from") {
		for _, key := range pairKeys {
			feature := gauge.Mapping(key)
			own := edge
			if feature.Has("edge") {
				own = feature.Remove("edge")
			}
			feature.Set("caliper", map[string]any{"pick": convertEdge(feature, own)})
		}
	} else {
		common["pick"] = convertEdge(gauge, edge)
	}
	if edge == inner && gauge.Text("measure") == diameter { // The inner edge may be a bore, with the opposite polarity.
		gauge.Set("object", anyObject)
	}
	gauge.Set("caliper", common)
	for _, m := range gauge.Mappings("masters") {
		for _, key := range []string{"reading", "sensor", "calibration"} {
			m.Remove(key)
		}
	}
	return inspection.Problemf("GAUGE_OUTDATED",
		"the gauge has no calipers, and its edge finder has been removed, so no part passes: "+
			"open the converted draft that 'assay drafts' lists, measure any master again, and release that draft; "+
			"in a new recipe, add the keys caliper and grey_outside")
}

// convertEdge gives a feature the required grey_outside, and returns the pick that replaces its key `edge`.
func convertEdge(feature recipe.Keys, edge any) string {
	// The key used to mean the shade just before the edge. Before an inner edge, that is not where a caliper begins.
	if edge == inner || !feature.Has("grey_outside") {
		feature.Set("grey_outside", []int{0, 255})
	}
	switch edge {
	case outer:
		return pickFirst
	case inner:
		return pickLast
	}
	return pickStrongest
}
