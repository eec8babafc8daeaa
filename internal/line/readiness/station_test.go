package readiness

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestStationStatus(t *testing.T) {
	conn := func(name string, report inspection.CameraReport) inspection.CameraConn {
		return inspection.CameraConn{Key: inspection.FrameKey{Camera: name}, CameraReport: report}
	}
	top := conn("c1", inspection.CameraReport{View: "top"})
	bottom := conn("c2", inspection.CameraReport{View: "bottom"})
	exposed := inspection.CameraReport{Live: true, Settable: true, Settings: "exposure_us=800"}
	unplugged := conn("c2", inspection.CameraReport{View: "bottom", Fault: "away"})
	naming := func(recipe string) []inspection.CameraConn {
		return []inspection.CameraConn{conn("c", inspection.CameraReport{Recipe: recipe})}
	}
	for name, c := range map[string]struct {
		change func(*Station)
		cause  StopCause
		reason string
		unused bool
	}{
		"both cameras work": {change: func(*Station) {}},
		"one is unplugged": {func(s *Station) {
			s.Cameras.Local[1] = unplugged
		}, CauseCamera, "camera c2: away", false},
		"one has connected anew": {change: func(s *Station) { s.Cameras.Remote = []inspection.CameraConn{unplugged} }},
		"one is gone": {func(s *Station) {
			s.Cameras.Local = []inspection.CameraConn{top}
		}, CauseCamera, `view "bottom"`, false},
		"one may show any view": {change: func(s *Station) { s.Cameras.Local[1].View = "" }},
		"one is at another node": {change: func(s *Station) {
			s.Cameras = StationCameras{Local: []inspection.CameraConn{top}, Remote: []inspection.CameraConn{bottom}}
		}},
		"one is unplugged at another node": {func(s *Station) {
			s.Cameras = StationCameras{Remote: []inspection.CameraConn{top, unplugged}}
		}, CauseCamera, "camera c2", false},
		"both are at another node": {func(s *Station) {
			s.Cameras = StationCameras{Remote: s.Cameras.Local, Left: true}
		}, CauseCamera, "no camera", true},
		"a camera at another node has the previous product's exposure": {func(s *Station) {
			s.Cameras.Remote = append(s.Cameras.Remote, conn("c3", exposed))
		}, CauseCamera, "c3 has not yet changed", false},
		"only a camera's old connection has that exposure": {change: func(s *Station) {
			s.Cameras.Remote = append(s.Cameras.Remote, conn("c1", exposed))
		}},
		"a release states settings for an old agent": {func(s *Station) {
			s.Recipes[0].Recipe = new(*s.Recipes[0].Recipe)
			s.Recipes[0].Recipe.CameraSettings = map[string]inspection.CameraSettings{"*": "gain=1"}
		}, CauseRecipe, "cannot be set", false},
		"only an order": {func(s *Station) { s.Cameras.Local = nil }, CauseCamera, "no camera", true},
		"the agent has left": {func(s *Station) {
			s.Cameras = StationCameras{Left: true}
		}, CauseCamera, "no camera", false},
		"the disk fails":       {func(s *Station) { s.Recording.DiskFailing = true }, CauseNode, "disk", false},
		"the database is away": {func(s *Station) { s.Recording.DatabaseAway = true }, CauseNode, "database", false},
		"the recipe is cold":   {func(s *Station) { s.Recipes[0].Ready = false }, CauseRecipe, `"board"`, false},
		"a belt has no PLC":    {change: func(s *Station) { s.Recipes[0].Recipe.Belt = &inspection.Belt{} }},
		"a belt is armed": {func(s *Station) {
			s.Recipes[0].Recipe.Belt = &inspection.Belt{}
			s.Armed = true
		}, CauseRecipe, "cannot be armed", false},
		"frames name recipes": {change: func(s *Station) { s.Order = inspection.JobOrder{} }},
		"a camera contradicts": {func(s *Station) {
			s.Cameras.Local = naming("other")
		}, CauseRecipe, "job order", false},
		"a kept recipe binds no camera": {change: func(s *Station) {
			s.Cameras.Local = naming("other")
			s.Order.RecipeKept = true
		}},
		"a camera's recipe is unknown": {func(s *Station) {
			s.Cameras.Local = naming("typo")
			s.Order = inspection.JobOrder{}
		}, CauseRecipe, `"typo"`, false},
	} {
		s := Station{
			Order:   inspection.JobOrder{Recipe: "board"},
			Cameras: StationCameras{Local: []inspection.CameraConn{top, bottom}},
			Recipes: []inspection.RecipeStatus{
				{Recipe: &inspection.Recipe{Name: "board", Views: []string{"top", "bottom"}}, Ready: true},
				{Recipe: &inspection.Recipe{Name: "other"}, Ready: true},
			},
		}
		c.change(&s)
		if got := s.Status(); got.Cause != c.cause || !strings.Contains(got.Reason, c.reason) ||
			got.Unused != c.unused {
			t.Errorf("%s: got %+v, want cause %q with %q, unused %v", name, got, c.cause, c.reason, c.unused)
		}
	}
}
