package inspection_test

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestModeAtCaptureTime(t *testing.T) {
	switched := inspection.ModeHistory{
		{Mode: inspection.ModeProduction, Since: 200},
		{Mode: inspection.ModeSetup, Since: 100},
	}
	created := inspection.ModeHistory{{Mode: inspection.ModeSetup, Since: 100, Created: true}}
	for name, c := range map[string]struct {
		history          inspection.ModeHistory
		earliest, latest inspection.Instant
		want             inspection.ModeAtCapture
		since            inspection.Instant
	}{
		"never switched":        {nil, 0, 150, inspection.CapturedInProduction, 0},
		"before setup":          {switched, 90, 99, inspection.CapturedInProduction, 0},
		"at its start":          {switched, 99, 100, inspection.CapturedAtSwitch, 100},
		"in setup":              {switched, 100, 199, inspection.CapturedInSetup, 100},
		"at its end":            {switched, 199, 200, inspection.CapturedAtSwitch, 200},
		"around all of it":      {switched, 50, 250, inspection.CapturedAtSwitch, 200},
		"after it":              {switched, 200, 300, inspection.CapturedInProduction, 200},
		"of any age, if new":    {created, 0, 150, inspection.CapturedInSetup, 100},
		"from before it is new": {created, 0, 99, inspection.CapturedInProduction, 0},
	} {
		got, since := c.history.At(inspection.CaptureTime{Earliest: c.earliest, Latest: c.latest})
		if got != c.want || since != c.since {
			t.Errorf("%s: got %d since %d, want %d since %d", name, got, since, c.want, c.since)
		}
	}
}

func TestCorrectedSetupFrameIsSimulatedOnlyIfItsSenderSaidSo(t *testing.T) {
	for _, simulated := range []bool{false, true} {
		f := inspection.Frame{Simulated: simulated}
		f.SetModeAtCapture(inspection.CapturedInSetup, 1)
		f.SetModeAtCapture(inspection.CapturedInSetup, 2)
		inSetup := f.Simulated
		f.SetModeAtCapture(inspection.CapturedInProduction, 3)
		if !inSetup || f.Simulated != simulated {
			t.Errorf("sent with simulated %v: got %v in setup, then %v", simulated, inSetup, f.Simulated)
		}
	}
}
