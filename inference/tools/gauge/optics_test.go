package gauge

import (
	"fmt"
	"math"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// doubling returns a calibration that doubles widths and leaves heights unchanged.
func doubling() *inspection.Calibration {
	return &inspection.Calibration{
		Sensor:  "200x200+0+0",
		Size:    inspection.Size{Width: 200, Height: 200},
		PxPerMM: 10,
		Dots:    inspection.BoxArea(inspection.Box{X2: 200, Y2: 200}),
		Terms:   [12]float64{4: 1},
	}
}

var inMM = gaugeOf("measure: width, object: dark, unit: mm, nominal: 8, tolerance: 0.2, max_deviation: 0.2, " +
	"masters: [%s]")

var calibrated = inspection.Optics{Camera: "L/S/top", Sensor: "200x200+0+0", Calibration: 3}

func TestCalibrationAppliesInTheFrame(t *testing.T) {
	tool := fmt.Sprintf(inMM, "")
	for turn, want := range map[float64]float64{0: 8.06, 90: 4.03} {
		f := shoot(bar, turn, 1)
		f.Optics = calibrated
		f.Calibration = doubling()
		f.PxPerMM = 3 // ignored, because the calibration takes precedence
		f.Judge(t, region, tool).WantNear(t, width, want, 0.01)
		f.Judge(t, region, barWidth).WantNear(t, width, 40.3, 0.05)

		f.Calibration.Dots = inspection.BoxArea(inspection.Box{X2: 150, Y2: 150})
		f.Judge(t, region, tool).Want(t, inspection.Undetermined, "outside the calibrated area")
		f.Optics.Sensor = "200x200+8+0"
		f.Judge(t, region, tool).Want(t, inspection.Undetermined, "region or binning has changed")
	}
}

func TestMastersHoldOnlyForTheirOptics(t *testing.T) {
	f := shoot(bar, 0, 1)
	f.Calibration = doubling()
	tool := fmt.Sprintf(inMM, fmt.Sprintf("{size: 7.7, reading: 80.6}, {size: 8, reading: 80.6, %v}", calibrated))
	for _, f.Optics = range []inspection.Optics{calibrated, {}} {
		f.Judge(t, region, tool).WantNear(t, width, 8, 0.01)
	}
	for _, f.Optics = range []inspection.Optics{
		{Camera: "L/S/top", Sensor: calibrated.Sensor, Calibration: 4},
		{Camera: "L/S/side", Sensor: calibrated.Sensor, Calibration: 3},
		{Camera: "L/S/top", Sensor: "200x200+0+0 BinningVertical=2", Calibration: 3},
	} {
		f.Calibration.Sensor = f.Optics.Sensor
		own := master{Size: 8, Reading: 80.6, Camera: calibrated.Camera, Sensor: calibrated.Sensor, Calibration: 3}
		c := checker{unit: "mm", masters: []master{{Size: 7.7, Reading: 80.6}, own}}
		if got := c.Constants(&inspection.Recipe{}, "", f.Optics); !got.Foreign || got.Mastered {
			t.Errorf("%v: got %+v, want masters that wait for a known part", f.Optics, got)
		}
	}
	// Without a calibration, the gauge uses the master that names no camera. That master is 7.7 mm wide but read as
	// 8.06 mm, so the gauge subtracts 0.36 mm from its reading of 4.03 mm.
	f.Optics.Calibration = 0
	f.PxPerMM = 10
	f.Judge(t, region, tool).WantNear(t, width, 4.03-0.36, 0.01)
}

func TestEdgesAreShownInTheFrame(t *testing.T) {
	got := shoot(disc, 90, 1).Judge(t, region, discDiameter).Regions[0]
	e := got.Edges[0]
	if math.Hypot(e.From.X-102.3, e.From.Y-102.6) > 0.2 || math.Abs(e.Radius-50.2) > 0.2 || got.Warning != "" {
		t.Errorf("got %+v", got)
	}
	got = shoot(bar, 90, 1.4).Judge(t, region, barWidth).Regions[0]
	e = got.Edges[0]
	if math.Abs(e.From.Y-79.5) > 1 || math.Abs(e.To.X-e.From.X) < 135 || got.Warning != WarningOverexposed {
		t.Errorf("got %+v", got)
	}
}

func TestChamferedCircleThroughOblongPixels(t *testing.T) {
	tool := gaugeOf("measure: diameter, object: dark, unit: mm, nominal: %g, tolerance: 0.05, max_deviation: 0.2, " +
		"caliper: {pick: %s}")
	oval := func(radius float64) part {
		return func(x, y float64) float64 { return math.Hypot(1.5*x, y) - radius }
	}
	judge := func(burr, nominal float64, pick string) tooltest.Ruling {
		f := scene(plain, flawed(oval(50), burr, 6, 125)[0], layer{oval(50), 125}, layer{oval(36), partShade})
		f.Optics = calibrated
		f.Calibration = doubling()
		f.Calibration.Size = f.Pixels.Size
		f.Calibration.Terms[4] = 0.5
		return f.Judge(t, sceneRegion, fmt.Sprintf(tool, nominal, pick))
	}
	const hardlyAny = 0.01
	judge(hardlyAny, 10, pickFirst).Want(t, inspection.Pass, "")
	judge(hardlyAny, 7.2, pickLast).Want(t, inspection.Pass, "")
	judge(15, 10, pickFirst).Want(t, inspection.Fail, "deviation")
}
