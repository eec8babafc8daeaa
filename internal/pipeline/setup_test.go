package pipeline

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestSetupModeTellsNoCameraPass(t *testing.T) {
	var setup, switchNext atomic.Bool
	configure := func(c *Config, _ *memStore) {
		c.InSetup = func(_, _ string) bool { return setup.Swap(setup.Load() || switchNext.Load()) }
	}
	withFixture(t, after(time.Millisecond, inspection.Pass), configure, func(t *testing.T, b *fixture) {
		passed := answer{inspection.Pass, inspection.SourceModel, inspection.ReasonNone, true, false}
		refused := answer{inspection.Undetermined, inspection.SourceRule, inspection.ReasonSetup, true, false}
		check(t, "in production", b.inspect(t, newJob(1, "a")), passed)
		for i, mode := range []inspection.ModeAtCapture{inspection.CapturedInSetup, inspection.CapturedAtSwitch} {
			late := newJob(uint64(2+i), "b")
			late.Frame.SetModeAtCapture(mode, 1)
			check(t, "an image that comes after the station went live", b.inspect(t, late), refused)
		}

		switchNext.Store(true)
		check(t, "a switch during the commit", b.inspect(t, newJob(4, "c")), refused)
		check(t, "an image from before the switch", b.inspect(t, newJob(5, "d")), refused)
		if got := b.inspect(t, newJob(1, "a")); got.Effective.Reason != inspection.ReasonSetup {
			t.Errorf("a PASS that is sent again: got %+v, want it refused", got.Effective)
		}
	})
}
