package gauge

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// liner renders a dark disc. The given share of its rim is cut away, so raggedly that no calipers there agree.
func liner(cut float64) tooltest.Frame {
	p := inspection.Pixels{Size: inspection.Size{Width: 160, Height: 160}, Channels: 1}
	for i := range p.Width * p.Height {
		x, y := float64(i%p.Width)-79.5, float64(i/p.Width)-79.5
		radius := 60.0
		if turn := (math.Atan2(y, x) + math.Pi) / (2 * math.Pi); turn < cut {
			radius = 30 + 20*math.Mod(11*turn, 1)
		}
		p.Bytes = append(p.Bytes, uint8(mix(200, 50, math.Erfc(math.Hypot(x, y)-radius)/2)))
	}
	return tooltest.Frame{Pixels: p}
}

func liners(cuts ...float64) (all []tooltest.Frame) {
	for _, cut := range cuts {
		all = append(all, liner(cut))
	}
	return all
}

func TestImagesChooseHowManyCalipersMustAgree(t *testing.T) {
	const box = "box: [5, 5, 155, 155]"
	const first = "gauge: {measure: diameter, unit: px, nominal: 120, tolerance: 2, object: dark, " +
		"grey_outside: [150, 250], caliper: {pick: first, min_contrast: 40, min_agreement: 60}}"
	whole := liners(0, 0, 0, 0, 0.02, 0.03, 0.05, 0.05, 0.08, 0.1)
	for name, c := range map[string]struct{ good, bad, mustPass, mustFail []tooltest.Frame }{
		"cut liners raise the share":      {whole, liners(0.3, 0.27), liners(0.12), liners(0.23, 0.33)},
		"good images alone never do":      {whole, nil, liners(0.3), liners(0.5)},
		"nor does a bad one that is like": {whole, liners(0.12), liners(0.3), nil},
		"foam lowers it":                  {slices.Concat(whole[:7], liners(0.45, 0.5, 0.52)), nil, liners(0.54), liners(0.65)},
	} {
		tool := tooltest.Fit(t, box, first, c.good, c.bad)
		for i, f := range slices.Concat(c.mustFail, c.mustPass, c.good) {
			if got := f.Judge(t, box, tool); (got.Verdict == inspection.Pass) != (i >= len(c.mustFail)) {
				t.Errorf("%s: image %d is %s with %s", name, i, got.Verdict, tool)
			}
		}
	}
	typed := first + ", proposed: {nominal: 120, tolerance: 2}"
	if got := tooltest.Fit(t, box, typed, whole, liners(0.3)); !strings.Contains(got, `"min_agreement":60`) {
		t.Errorf("got %s, want the typed share to stay", got)
	}
}
