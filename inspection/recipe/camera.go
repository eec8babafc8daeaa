package recipe

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// These limits only catch typing errors. The camera checks each value against its own range.
const (
	minExposureUS, maxExposureUS = 0.1, 60e6
	maxGain                      = 1e6
)

// cameraSettings parses the key "camera_settings", which has an entry for each view. Each view must also be listed
// under "views". Otherwise a misspelt name would silently leave the camera's settings unchanged.
func (d *recipeParser) cameraSettings() {
	const field = "camera_settings"
	if !d.root.has(field) {
		return
	}
	all := d.object(d.root.at(field), field)
	d.recipe.CameraSettings = map[string]inspection.CameraSettings{}
	for _, view := range all.keys {
		isListed := slices.Contains(d.recipe.Views, view) || slices.Contains(d.recipe.Views, view+"-1")
		if view != "*" && !isListed {
			d.fail(all.at(view), all.name(view), `list it in views, or write "*": {exposure_us: 800} for all views`,
				"%q is not among the recipe's views", clip(view))
		} else if all.require(view, "state exposure_us, gain or user_set") {
			o := d.object(all.at(view), all.name(view), keysOf[cameraKeys]()...)
			d.recipe.CameraSettings[view] = o.cameraValues().Settings()
		}
	}
}

func (o object) cameraValues() inspection.CameraValues {
	v := inspection.CameraValues{
		UserSet:    o.text("user_set"),
		ExposureUS: o.number("exposure_us", minExposureUS, maxExposureUS, 0),
	}
	if o.has("gain") {
		v.Gain = new(o.number("gain", -maxGain, maxGain, 0))
	}
	if v.UserSet != "" && !inspection.IsUserSetName(v.UserSet) {
		o.fail(o.at("user_set"), o.name("user_set"), "spell it as the camera does, such as UserSet1",
			"%q is not the name of a user set", clip(v.UserSet))
	}
	return v
}
