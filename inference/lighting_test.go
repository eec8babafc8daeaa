package inference

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

func TestLightingMonitorWarnsAndRecovers(t *testing.T) {
	var m lightingMonitor
	now := time.Now()
	for _, step := range []struct {
		name, camera, deviation string
		simulated               bool
		frames                  int
		after                   time.Duration
		warned                  bool
	}{
		{"an evaluation", "a", "darker", true, 20, 0, false},
		{"half are broken parts", "a", "darker", false, 10, 0, false},
		{"a weak lamp", "a", "darker", false, 1, 0, true},
		{"a healthy camera beside it", "b", "", false, 50, 0, true},
		{"a new lamp", "a", "", false, 10, 0, false},
		{"weak again", "a", "darker", false, 11, 0, true},
		{"a changeover", "a", "", false, 0, 2 * lightingExpiry, false},
	} {
		f := inspection.Frame{
			Key:       inspection.FrameKey{Line: "l", Station: "s", Camera: step.camera},
			Simulated: step.simulated,
		}
		for range step.frames {
			m.observe(&f, step.deviation, now)
		}
		got := strings.Join(inspection.ProblemTexts(m.warnings(now.Add(step.after))), "\n")
		if (got != "") != step.warned || step.warned && !strings.Contains(got, "l/s/a: its images are darker") {
			t.Errorf("%s: got %q, want a warning: %v", step.name, got, step.warned)
		}
	}
}

func TestLightingWarningHasThePercentagesAsParameters(t *testing.T) {
	var m lightingMonitor
	taught := models.Lighting{Brightness: []float64{100, 100}, RedToBlue: []float64{0.5, 0.5}}
	f := inspection.Frame{Key: inspection.FrameKey{Line: "l", Station: "s", Camera: "a"}}
	for range lightingWindow {
		m.observe(&f, taught.Deviation([3]float64{73, 73, 73}), time.Now())
	}
	want := map[string]string{"station": "l/s", "camera": "a", "view": "", "darker": "27", "warmer": "100"}
	if got := m.warnings(time.Now()); len(got) != 1 || !maps.Equal(got[0].Params, want) {
		t.Errorf("got %#v, want the parameters %v", got, want)
	}
}

func TestLightingWarningNamesTheSwitchIfTheColourChanged(t *testing.T) {
	m := lightingMonitor{comparesColour: true}
	for deviation, want := range map[string]bool{"9 % darker": false, "9 % cooler": true} {
		for range lightingWindow {
			m.observe(&inspection.Frame{}, deviation, time.Now())
		}
		got := m.warnings(time.Now())[0]
		if strings.Contains(got.Text, "Ignore colour") != want || (got.Params["colour"] != "") != want {
			t.Errorf("%s: got %#v, want the switch named: %v", deviation, got, want)
		}
	}
}
