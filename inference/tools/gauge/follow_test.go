package gauge

import (
	"math"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestTwoPointSizesAreJudgedByDefault(t *testing.T) {
	ovalBy := func(px float64) part {
		return func(x, y float64) float64 { return 40 * (math.Hypot(x/(40+px), y/(40-px)) - 1) }
	}
	neck := func(x, y float64) float64 {
		if math.Abs(y) < 12 {
			return math.Abs(x) - 28
		}
		return math.Abs(x) - 40
	}
	for _, test := range []struct {
		name, keys        string
		part              part
		smallest, largest float64
	}{
		{"a disc", "measure: diameter", round(40), 80, 80},
		{"an oval", "measure: diameter", ovalBy(1.5), 77, 83},
		{"an oval whose edge is traced", "measure: diameter, max_deviation: 4", ovalBy(1.5), 77, 83},
		{"an arc of an oval", "measure: diameter, arc_deg: [-30, 300]", ovalBy(1.5), 77, 83},
		{"a taper", "measure: width", func(x, y float64) float64 { return math.Abs(x) - 40 - y*1.5/50 }, 77, 83},
		{"a neck that the rake leaves out", "measure: width", neck, 56, 80},
		{"a speck", "measure: diameter", withSpecks(round(40), [3]float64{40, 0, 3}), 80, 80},
		{"a bar that ends in the region", "measure: width", func(x, y float64) float64 {
			return max(math.Abs(x)-40, y-40)
		}, 80, 80},
	} {
		t.Run(test.name, func(t *testing.T) {
			tool := "object: dark, unit: px, nominal: 80, tolerance: 1, " + test.keys
			f := darkPart(test.part)
			fitted := f.Judge(t, sceneRegion, gaugeOf(tool+", two_point_px: none"))
			fitted.Want(t, inspection.Pass, "")
			got := f.Judge(t, sceneRegion, gaugeOf(tool))
			got.WantNear(t, "reading", fitted.Number("reading"), 0) // Otherwise stored masters would no longer hold.
			got.WantNear(t, smallestTwoPoint, test.smallest, 0.4)
			got.WantNear(t, largestTwoPoint, test.largest, 0.4)
			if test.smallest == test.largest {
				got.Want(t, inspection.Pass, "")
			} else {
				got.Want(t, inspection.Fail, "two_point")
			}
		})
	}
}

func TestArcWithoutOppositePointsIsJudgedByItsFittedSize(t *testing.T) {
	for _, arc := range []string{"[0, 170]", "[0, 182]"} {
		tool := gaugeOf("measure: diameter, object: dark, unit: px, nominal: 80, tolerance: 1, arc_deg: " + arc)
		got := darkPart(round(40)).Judge(t, sceneRegion, tool)
		if got.Want(t, inspection.Pass, ""); !math.IsNaN(got.Number(largestTwoPoint)) {
			t.Errorf("arc %s: got a two-point size, want none", arc)
		}
	}
}

// In light from the side, a rim fades where the belt is as dark as the part. The calipers then see only the part's hub.
func TestFadingEdgeIsNotContinuedOnAnotherEdge(t *testing.T) {
	light := func(x, _ float64) float64 { return min(max(2*x-178, -110), 0) }
	f := scene(light, layer{round(45), 85}, layer{round(25), 0})
	const keys = "measure: diameter, object: dark, unit: px, nominal: 90, tolerance: 2, caliper: {pick: first, min_agreement: 40}"
	got := f.Judge(t, sceneRegion, gaugeOf(keys))
	got.Want(t, inspection.Pass, "")
	got.WantNear(t, smallestTwoPoint, 90, 1)
}

func TestProposedToleranceAdmitsTheTwoPointSizesOfTheGoodPart(t *testing.T) {
	f := darkPart(func(x, y float64) float64 { return math.Abs(x) - 40 - y/25 })
	tool, err := f.Propose(t, sceneRegion, gaugeOf("measure: width, object: dark, unit: px, nominal: 0, tolerance: 1"))
	if err != nil {
		t.Fatal(err)
	}
	f.Judge(t, sceneRegion, tool).Want(t, inspection.Pass, "")
}
