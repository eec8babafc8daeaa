package inspection

import (
	"strings"
	"testing"
)

func TestStationStatus(t *testing.T) {
	conn := func(name string, report CameraReport) CameraConn {
		return CameraConn{Key: FrameKey{Camera: name}, CameraReport: report}
	}
	top := conn("c1", CameraReport{View: "top"})
	bottom := conn("c2", CameraReport{View: "bottom"})
	unplugged := conn("c2", CameraReport{View: "bottom", Fault: "away"})
	naming := func(recipe string) []CameraConn { return []CameraConn{conn("c", CameraReport{Recipe: recipe})} }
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
		"one has connected anew": {change: func(s *Station) { s.Cameras.Remote = []CameraConn{unplugged} }},
		"one is gone": {func(s *Station) {
			s.Cameras.Local = []CameraConn{top}
		}, CauseCamera, `view "bottom"`, false},
		"one may show any view": {change: func(s *Station) { s.Cameras.Local[1].View = "" }},
		"one is at another node": {change: func(s *Station) {
			s.Cameras = StationCameras{Local: []CameraConn{top}, Remote: []CameraConn{bottom}}
		}},
		"one is unplugged at another node": {func(s *Station) {
			s.Cameras = StationCameras{Remote: []CameraConn{top, unplugged}}
		}, CauseCamera, "camera c2", false},
		"both are at another node": {func(s *Station) {
			s.Cameras = StationCameras{Remote: s.Cameras.Local, Left: true}
		}, CauseCamera, "no camera", true},
		"only an order": {func(s *Station) { s.Cameras.Local = nil }, CauseCamera, "no camera", true},
		"the agent has left": {func(s *Station) {
			s.Cameras = StationCameras{Left: true}
		}, CauseCamera, "no camera", false},
		"the disk fails":       {func(s *Station) { s.Recording.DiskFailing = true }, CauseNode, "disk", false},
		"the database is away": {func(s *Station) { s.Recording.DatabaseAway = true }, CauseNode, "database", false},
		"the recipe is cold":   {func(s *Station) { s.Recipes[0].Ready = false }, CauseRecipe, `"board"`, false},
		"frames name recipes":  {change: func(s *Station) { s.Order = JobOrder{} }},
		"a camera contradicts": {func(s *Station) {
			s.Cameras.Local = naming("other")
		}, CauseRecipe, "job order", false},
		"a kept recipe binds no camera": {change: func(s *Station) {
			s.Cameras.Local = naming("other")
			s.Order.RecipeKept = true
		}},
		"a camera's recipe is unknown": {func(s *Station) {
			s.Cameras.Local = naming("typo")
			s.Order = JobOrder{}
		}, CauseRecipe, `"typo"`, false},
	} {
		s := Station{
			Order:   JobOrder{Recipe: "board"},
			Cameras: StationCameras{Local: []CameraConn{top, bottom}},
			Recipes: []RecipeStatus{
				{Recipe: &Recipe{Name: "board", Views: []string{"top", "bottom"}}, Ready: true},
				{Recipe: &Recipe{Name: "other"}, Ready: true},
			},
		}
		c.change(&s)
		if got := s.Status(); got.Cause != c.cause || !strings.Contains(got.Reason, c.reason) ||
			got.Unused != c.unused {
			t.Errorf("%s: got %+v, want cause %q with %q, unused %v", name, got, c.cause, c.reason, c.unused)
		}
	}
}
