package gauge

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// outdatedGauge is a gauge as Assay 0.4 wrote it, with two keys that no longer exist.
const outdatedGauge = "gauge: {measure: width, object: dark, unit: px, nominal: 60, tolerance: 0.5, " +
	"max_deviation: 1.5, edge: inner, min_contrast: 60}"

func TestOutdatedGaugeJudgesNothing(t *testing.T) {
	for _, frame := range []tooltest.Frame{darkPart(strip(30)), darkPart(strip(20)), scene(plain)} {
		got := frame.Judge(t, sceneRegion, outdatedGauge)
		got.Want(t, inspection.Undetermined, "replace the check")
		wantDefects(t, got, 0)
	}
	if risks := tooltest.Recipe(t, outdatedGauge).Risks(); len(risks) != 1 || risks[0].Code != "GAUGE_OUTDATED" {
		t.Errorf("got the risks %v, want GAUGE_OUTDATED", risks)
	}
}

func TestOutdatedGaugeStopsTheOtherViewsToo(t *testing.T) {
	text := "{name: p, budget: 1s, image: {size: [128, 128]}, views: [top, side], regions: [" +
		"{name: a, tool: old, view: side, " + sceneRegion + "}, {name: b, tool: new, view: top, " + sceneRegion + "}], " +
		"plc_values: [{region: a, value: width}], tools: {new: {" + sixtyPx(width) + "}, old: {%s}}}"
	for tool, want := range map[string]inspection.Verdict{
		outdatedGauge:  inspection.Undetermined,
		sixtyPx(width): inspection.Pass,
	} {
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

// Assay 0.5.0 has saved drafts with such masters, when it converted the gauges of 0.4.0.
func TestMasterWithoutAReadingMustBeMeasured(t *testing.T) {
	const tool = "gauge: {measure: diameter, object: dark, unit: px, nominal: 62, tolerance: 0.5, max_deviation: 1.5, " +
		"caliper: {}, grey_outside: [0, 255], masters: [{size: 62, camera: L/S/top}]}"
	master := darkPart(round(30))
	got := master.Judge(t, sceneRegion, tool)
	got.Want(t, inspection.Undetermined, "the master of 62 px has no reading")
	if risks := tooltest.Recipe(t, tool).Risks(); len(risks) != 1 {
		t.Errorf("got the risks %v, want one", risks)
	}
	measured := strings.Replace(tool, "size: 62", fmt.Sprintf("size: 62, reading: %g", got.Number("reading")), 1)
	master.Judge(t, sceneRegion, measured).Want(t, inspection.Pass, "")
}
