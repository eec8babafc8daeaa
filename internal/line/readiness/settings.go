package readiness

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// CannotApply returns a message, with a remedy, if recipe r requires settings such as an exposure time but camera c is
// not adjustable. Otherwise it returns "". r may be nil.
func CannotApply(c inspection.CameraConn, r *inspection.Recipe) string {
	wanted := r.SettingsFor(c.SettingsView)
	if wanted == "" || c.Settable {
		return ""
	}
	return fmt.Sprintf("recipe %q states %s, but camera %s cannot be set: use a GenICam camera with "+
		"'assay cameras run', or remove its view from the recipe's camera_settings",
		r.Name, wanted, c.Key.Camera)
}

// checkSettings checks that each of the station's cameras uses the settings that its recipe requires. It includes
// cameras that are connected to other nodes.
func (s Station) checkSettings() (ready StationStatus) {
	cameras := s.Cameras.All()
	for _, c := range cameras {
		// After a restart or failover, a camera's old connection stays listed for a while, possibly with wrong
		// settings. Ignore it if the camera has another connection with the right settings.
		replaces := func(other inspection.CameraConn) bool {
			return other.Key.Camera == c.Key.Camera && TakesImages(other) && s.settingsStatus(other).Ready()
		}
		if status := s.settingsStatus(c); !status.Ready() && !slices.ContainsFunc(cameras, replaces) {
			return status
		}
	}
	return ready
}

func (s Station) settingsStatus(c inspection.CameraConn) (ready StationStatus) {
	recipe := s.recipe(cmp.Or(c.Recipe, s.Order.Recipe)).Recipe
	wanted := recipe.SettingsFor(c.SettingsView)
	name := c.Key.Camera
	switch why := CannotApply(c, recipe); {
	case recipe == nil || c.Files:
	case why != "":
		return notReady(CauseRecipe, "CAMERA_NOT_SETTABLE", name, "%s", why)
	// c.Settings is known only for Live cameras, which report their state. Other cameras' settings are checked as each
	// frame arrives.
	case c.Live && c.Settings != wanted:
		return notReady(CauseCamera, "CAMERA_ADJUSTING", name, "camera %s has not yet changed to %s: %s", name,
			wanted.Describe(), cmp.Or(c.Fault, "wait a moment, or end the trial in the recipe editor"))
	}
	return ready
}
