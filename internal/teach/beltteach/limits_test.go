package beltteach

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestLimitsNoticeAFailedLampAndAllowForMoreParts(t *testing.T) {
	for name, c := range map[string]struct {
		full, empty inspection.ImageFacts
		// These are the mean of a healthy frame that the video does not show, and that of a frame without light.
		healthy, dark float64
	}{
		"bright parts": {inspection.ImageFacts{Mean: 80, Contrast: 72}, inspection.ImageFacts{Mean: 50}, 40, 15},
		"dark parts":   {inspection.ImageFacts{Mean: 170, Contrast: 60}, inspection.ImageFacts{Mean: 200}, 80, 50},
	} {
		s := survey{facts: []inspection.ImageFacts{c.full, c.empty}}
		if got := *s.limits().MinMean; got <= c.dark || got >= c.healthy {
			t.Errorf("%s: min_mean is %g, want it between %g and %g", name, got, c.dark, c.healthy)
		}
	}
}
