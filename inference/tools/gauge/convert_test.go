package gauge

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// outdated returns a gauge as Assay 0.4 wrote it.
func outdated(measure string, nominal float64, more string) string {
	const format = "gauge: {measure: %s, unit: px, nominal: %g, tolerance: 0.5, max_deviation: 1.5, %s}"
	return fmt.Sprintf(format, measure, nominal, more)
}

func converted(t *testing.T, tool string) string {
	t.Helper()
	const before, after = "tools: {t: {", "}}\n"
	text, err := recipe.Converted([]byte(before + tool + after))
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSuffix(strings.TrimPrefix(string(text), before), after)
}

func TestOutdatedGaugeJudgesNothingUntilItIsConverted(t *testing.T) {
	chamfered := scene(plain, layer{strip(38), 165}, layer{strip(30), partShade})
	washer := scene(plain, layer{round(38), partShade}, layer{round(28), groundShade})
	for tool, f := range map[string]tooltest.Frame{
		outdated(diameter, 76, "object: dark, edges: 2, two_point_px: 20, grey_inside: [20, 70]"):    washer,
		outdated(diameter, 56, "object: bright, min_contrast: 60"):                                   washer,
		outdated(diameter, 56, "object: dark, edge: inner, grey_outside: [20, 70]"):                  washer,
		outdated(width, 76, "object: dark, edge: outer, edges: 4"):                                   chamfered,
		outdated(width, 60, "object: dark, edge: inner"):                                             chamfered,
		outdated(distance, 68, "edge: outer, "+strings.Replace(bothSides, "{", "{edge: inner, ", 1)): chamfered,
	} {
		for _, frame := range []tooltest.Frame{f, scene(plain), darkPart(round(20))} {
			got := frame.Judge(t, sceneRegion, tool)
			got.Want(t, inspection.Undetermined, "converted draft")
			wantDefects(t, got, 0)
		}
		if risks := tooltest.Recipe(t, tool).Risks(); len(risks) != 1 || risks[0].Code != "GAUGE_OUTDATED" {
			t.Errorf("%s: got the risks %v, want GAUGE_OUTDATED", tool, risks)
		}
		tool = converted(t, tool)
		f.Judge(t, sceneRegion, tool).Want(t, inspection.Pass, "")
		if again := converted(t, tool); again != tool {
			t.Errorf("a second conversion has changed %s to %s", tool, again)
		}
	}
}

func TestConvertedGaugeWaitsForItsMaster(t *testing.T) {
	old := outdated(diameter, 62, "object: dark, masters: [{size: 62, reading: 60.2, camera: L/S/top}]")
	master := darkPart(round(30))
	tool := converted(t, old)
	got := master.Judge(t, sceneRegion, tool)
	got.Want(t, inspection.Undetermined, "the master of 62 px has no reading")
	if risks := tooltest.Recipe(t, tool).Risks(); len(risks) != 1 || !strings.Contains(tool, "L/S/top") {
		t.Errorf("got the risks %v for %s, want one risk, and the master's camera", risks, tool)
	}
	reading := got.Number("reading")
	if early := master.Judge(t, sceneRegion, old).Number("reading"); early != reading || math.IsNaN(reading) {
		t.Errorf("the stopped gauge reads %g, and its draft %g", early, reading)
	}
	measured := strings.Replace(tool, "size: 62", fmt.Sprintf("size: 62, reading: %g", reading), 1)
	master.Judge(t, sceneRegion, measured).Want(t, inspection.Pass, "")
}

func TestOutdatedGaugeStopsTheOtherViewsToo(t *testing.T) {
	text := "{name: p, budget: 1s, image: {size: [128, 128]}, views: [top, side], regions: [" +
		"{name: a, tool: old, view: side, " + sceneRegion + "}, {name: b, tool: new, view: top, " + sceneRegion + "}], " +
		"tools: {new: {" + sixtyPx(width) + "}, old: {%s}}}"
	old := outdated(width, 60, "object: dark")
	for tool, want := range map[string]inspection.Verdict{old: inspection.Undetermined, converted(t, old): inspection.Pass} {
		r, err := recipe.Parse("p.yaml", fmt.Appendf(nil, text, tool), nil)
		if err != nil {
			t.Fatal(err)
		}
		output, _ := r.Tools["new"].Checker.Run(
			&inspection.SavedCrop{Of: r.Regions[1], Pixels: darkPart(strip(30)).Pixels},
		)
		got := r.Judge(inspection.Observation{
			Completed: true,
			View:      "top",
			Facts:     &inspection.ImageFacts{Width: 128, Height: 128, Mean: 100, Contrast: 100},
			Regions:   map[string]inspection.Observation{"b": {Completed: true, Output: output}},
		})
		if got.Verdict != want {
			t.Errorf("%s: got %v (%s), want %v", tool, got.Verdict, got.Detail, want)
		}
	}
}
