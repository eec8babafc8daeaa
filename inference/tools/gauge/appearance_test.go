package gauge

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

func inLight(f tooltest.Frame, gain float64) tooltest.Frame {
	pixels := f.Pixels
	f.Pixels = tooltest.Render(pixels.Width, pixels.Height, func(x, y float64) float64 {
		return gain * float64(pixels.Bytes[int(y)*pixels.Width+int(x)])
	})
	return f
}

func TestProposedGaugeNoticesAnotherFeatureOfTheSameSize(t *testing.T) {
	bore := func(shade float64) tooltest.Frame {
		return scene(plain, layer{round(999), partShade}, layer{round(30), shade})
	}
	tube := func(shape func(float64) part, outside float64) tooltest.Frame {
		return scene(plain, layer{shape(outside), partShade}, layer{shape(outside - 9), 195})
	}
	for _, test := range []struct {
		name, measure, keys, want string
		good, bad                 tooltest.Frame
	}{
		{"a closed bore", diameter, "object: bright", "behind it", bore(groundShade), bore(123)},
		{"a rod for a tube", width, "object: dark", "edges is 2", tube(strip, 30), darkPart(strip(30))},
		{"a disc for a washer", diameter, "object: dark", "edges is 1", tube(round, 30), darkPart(round(30))},
		{"a pale bar", distance, bothSides, "behind it", darkPart(strip(30)), scene(plain, layer{strip(30), 100})},
		{
			"a missing chamfer", diameter, "object: dark", "behind it",
			scene(plain, layer{round(30), 110}, layer{round(20), partShade}), darkPart(round(30)),
		},
		{
			"flash all around", diameter, "object: dark", "do not begin",
			darkPart(round(30)), scene(plain, layer{round(999), 110}, layer{round(30), partShade}),
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			old := inPx(test.measure, 60, test.keys)
			test.bad.Judge(t, sceneRegion, old).Want(t, inspection.Pass, "")
			tool, err := test.good.Propose(t, sceneRegion, old)
			if err != nil {
				t.Fatal(err)
			}
			for _, gain := range []float64{0.8, 1, 1.2} {
				inLight(test.good, gain).Judge(t, sceneRegion, tool).Want(t, inspection.Pass, "")
			}
			want := inspection.Fail
			if strings.HasPrefix(test.want, "edges") {
				want = inspection.Review
			}
			test.bad.Judge(t, sceneRegion, tool).Want(t, want, test.want)
		})
	}
}

func TestGreyLevelsAreBoundToTheCamera(t *testing.T) {
	r := tooltest.Recipe(t, inPx(width, 9, "object: dark, grey_inside: [20, 60]"))
	got := r.ConstantsOf("", inspection.Optics{})["t"]
	if got.Values != "size in px, grey_inside 20 to 60" || !got.Proof.Stated {
		t.Errorf("got %+v, want the grey levels, and a reading to type", got)
	}
}
