package binding

import (
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Cameras returns the connected cameras that currently inspect with the named recipe.
type Cameras func(recipe string) []inspection.CameraConn

// autoBrightnessCameras returns the cameras that adjust their exposure or gain by themselves, although a tool of the
// recipe depends on the light. Such a camera makes a bare sheet as bright as a coated one.
func (s *Service) autoBrightnessCameras(recipe string, cameras Cameras) (names []inspection.CameraName) {
	r := s.active(recipe)
	if r == nil {
		return nil
	}
	for _, c := range cameras(recipe) {
		if !c.AutoBrightness {
			continue
		}
		constants := slices.Collect(maps.Values(r.ConstantsOf(namedView(r, c.View), inspection.Optics{})))
		if slices.ContainsFunc(constants, dependsOnLight) {
			names = append(names, c.Key.CameraName())
		}
	}
	return slices.Compact(names)
}

func (s *Service) autoBrightnessWarnings(cameras Cameras) (warnings []inspection.Problem) {
	for _, recipe := range s.recipesWithConstants() {
		for _, name := range s.autoBrightnessCameras(recipe, cameras) {
			warnings = append(warnings, inspection.Problemf("CAMERA_AUTO_BRIGHTNESS",
				"camera %s adjusts its exposure or gain automatically, so the "+
					"measuring tools of recipe %q may pass a bad part: give the recipe an exposure time and a gain",
				name, recipe).
				AtCamera(name).With("recipe", recipe))
		}
	}
	return warnings
}

// namesAt returns the short names of those cameras that belong to a station.
func namesAt(cameras []inspection.CameraName, line, station string) (names []string) {
	for _, c := range cameras {
		if c.Line == line && c.Station == station {
			names = append(names, c.Camera)
		}
	}
	return names
}
