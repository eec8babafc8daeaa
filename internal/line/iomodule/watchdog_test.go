package iomodule

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestAModuleThatHasLostItsWatchdogIsNotReady(t *testing.T) {
	if testing.Short() {
		t.Skip("opens a store for each case")
	}
	const spare = outputTrigger // the rig triggers by software
	for coil, kind := range map[output]moduleKind{
		outputNG: {watchdog: 400 * ms},
		spare:    {watchdog: 400 * ms, latches: true, hangsUp: true},
	} {
		cfg := testConfig()
		cfg.WatchdogTestOutput = new(uint16(coil))
		onRig(t, cfg, kind, func(r *rig) {
			powerCycle := func(watchdog time.Duration, onRise func(output)) {
				r.locked(func() {
					r.conn.Close()
					r.timer.Stop()
					r.coils, r.kind.watchdog, r.onRise = outputs{}, watchdog, onRise
				})
				time.Sleep(3 * time.Second)
			}
			time.Sleep(time.Second)
			r.wantLamps(outputReady)
			// 600 ms is within a second of the measured time, but too slow for the part change.
			for _, watchdog := range []time.Duration{0, 600 * ms} {
				powerCycle(watchdog, func(out output) {
					if out != coil {
						r.t.Errorf("output %d went on with a watchdog of %v", out, watchdog)
					}
				})
				r.press()
				if problem := r.driver.Signals().GetProblem(); !strings.Contains(problem, "survives a power cut") {
					r.t.Errorf("the problem is %q with a watchdog of %v", problem, watchdog)
				}
			}
			powerCycle(kind.watchdog, func(output) {})
			r.passPart()
		})
	}
}

func TestWiringTestMustSeeTheTestOutputDrop(t *testing.T) {
	if testing.Short() {
		t.Skip("opens a store")
	}
	old, cfg := testConfig(), testConfig()
	cfg.WatchdogTestOutput = &cfg.NGOutput
	if cfg.SameWatchdog(&old) || !old.SameWatchdog(&cfg) {
		t.Error("adding a test output must need a new measurement, and removing it must not")
	}
	onRig(t, cfg, moduleKind{watchdog: 400 * ms, keepsNG: true}, func(r *rig) {
		r.switchTo(inspection.ModeSetup)
		_, err := r.driver.Test(r.t.Context(), assayv1.WiringStep_WIRING_STEP_WATCHDOG)
		if !strings.Contains(fmt.Sprint(err), "did not switch coil 1 off") {
			r.t.Errorf("got %v", err)
		}
	})
}

func TestWiringTestAllowsForAClockOfWholeSeconds(t *testing.T) {
	if testing.Short() {
		t.Skip("opens a store")
	}
	cfg := testConfig()
	cfg.PartChange = 5 * time.Second
	kind := moduleKind{watchdog: 2 * time.Second, wholeSeconds: true} // trips after 1 to 2 s
	onRig(t, cfg, kind, func(r *rig) {
		r.switchTo(inspection.ModeSetup)
		for phase := 0 * ms; phase < time.Second; phase += 100 * ms {
			time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second + phase)))
			got, err := r.driver.Test(r.t.Context(), assayv1.WiringStep_WIRING_STEP_WATCHDOG)
			if err != nil || got < kind.watchdog || got > kind.watchdog+1200*ms {
				r.t.Errorf("a test that begins %v into a second measures %v (%v)", phase, got, err)
			}
		}
	})
}
