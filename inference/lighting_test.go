package inference

import (
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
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
		got := strings.Join(m.warnings(now.Add(step.after)), "\n")
		if (got != "") != step.warned || step.warned && !strings.Contains(got, "l/s/a: its images are darker") {
			t.Errorf("%s: got %q, want a warning: %v", step.name, got, step.warned)
		}
	}
}
