package iomodule

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming/armingtest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// wantLamps gives the driver time to update the I/O module, and then checks that exactly the given outputs are on.
func (r *rig) wantLamps(on ...output) {
	r.t.Helper()
	time.Sleep(35 * ms)
	var want outputs
	for _, out := range on {
		want[out] = true
	}
	if got := r.lamps(); got != want {
		r.t.Fatalf("OK, NG, Ready and the trigger are %v, want %v: %v", got, want, r.driver.Signals())
	}
}

func (r *rig) press() {
	r.movePedal(true)
	r.movePedal(false)
}

func (r *rig) passPart() inspection.ResultID {
	r.t.Helper()
	r.press()
	r.wantLamps()
	id := r.Trigger(inspection.Pass)
	r.wantLamps(outputOK, outputReady)
	return id
}

// The module has no watchdog here, so every output that goes off was switched off by the node.
func TestDriver(t *testing.T) {
	if testing.Short() {
		t.Skip("opens a store for each case")
	}
	for name, test := range map[string]func(*rig){
		"OK is a pulse": func(r *rig) {
			r.passPart()
			time.Sleep(r.cfg.Pulse)
			r.wantLamps(outputReady)
		},
		"the next start ends the pulse": func(r *rig) {
			r.passPart()
			r.movePedal(true)
			r.wantLamps()
		},
		"the interlock ends the pulse": func(r *rig) {
			r.Decide(r.passPart(), inspection.JudgedBad)
			time.Sleep(150 * ms)
			r.wantLamps(outputNG, outputReady)
		},
		"a shutdown ends the pulse": func(r *rig) {
			r.passPart()
			r.stop()
			r.wantLamps()
		},
		"NG stays on although an operator passes the part": func(r *rig) {
			r.press()
			id := r.Trigger(inspection.Fail)
			r.wantLamps(outputNG, outputReady)
			r.Decide(id, inspection.JudgedGood)
			time.Sleep(time.Second)
			r.wantLamps(outputNG, outputReady)
		},
		"a missing image gives NG, and Ready waits in case it is only late": func(r *rig) {
			r.press()
			time.Sleep(r.cfg.Timeout)
			r.wantLamps(outputNG)
			time.Sleep(r.cfg.Timeout)
			r.wantLamps(outputNG, outputReady)
		},
		"a glitch starts nothing": func(r *rig) {
			r.locked(func() { r.pedal = true })
			time.Sleep(25 * ms)
			r.locked(func() { r.pedal = false })
			r.wantLamps(outputReady)
		},
		"a second press before the verdict gives NG": func(r *rig) {
			r.press()
			r.press()
			r.Trigger(inspection.Pass)
			r.wantLamps(outputNG)
		},
		"a new connection clears the outputs and ignores a pedal that is down": func(r *rig) {
			r.locked(func() {
				r.conn.Close()
				r.pedal = true
				r.coils[outputOK] = true
			})
			time.Sleep(500 * ms)
			r.wantLamps(outputReady)
			r.locked(func() {
				want := []request{coilWrite(0, false), coilWrite(1, false), coilWrite(2, false)}
				if got := r.requests[:3]; !slices.Equal(got, want) {
					r.t.Errorf("the first requests are %v, want %v", got, want)
				}
			})
		},
		"a node without its lease writes no OK and disconnects": func(r *rig) {
			r.press()
			r.Cluster.Change(func(c *armingtest.ClusterState) { c.NoLease = true })
			r.Trigger(inspection.Pass)
			r.wantLamps()
			// Simulate another node switching OK on. This node must leave that output alone.
			r.locked(func() { r.coils[outputOK] = true })
			time.Sleep(time.Second)
			r.wantLamps(outputOK)
		},
		"a node that was frozen writes no OK": func(r *rig) {
			r.press()
			r.locked(func() { r.frozenUntil = time.Now().Add(500 * ms) })
			r.wantLamps()
			r.Trigger(inspection.Pass)
			time.Sleep(500 * ms)
			r.wantLamps()
		},
		"an unmeasured or slow watchdog lets no part pass": func(r *rig) {
			for _, watchdog := range []time.Duration{0, r.cfg.PartChange - r.cfg.Pulse} {
				r.stop()
				r.cfg.Watchdog = watchdog
				r.startNode()
				time.Sleep(time.Second)
				r.press()
				r.wantLamps(outputNG)
			}
		},
		"the wiring test runs only in setup mode": func(r *rig) {
			errs := make(chan error, 2)
			test := func() {
				_, err := r.driver.Test(r.t.Context(), assayv1.WiringStep_WIRING_STEP_OK)
				errs <- err
			}
			test()
			r.switchTo(inspection.ModeSetup)
			go test()
			r.wantLamps(outputOK)
			r.switchTo(inspection.ModeProduction)
			time.Sleep(100 * ms)
			r.wantLamps(outputReady)
			for range 2 {
				if err := <-errs; !errors.Is(err, ErrNotInSetup) {
					r.t.Errorf("got %v, want ErrNotInSetup", err)
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) { onRig(t, testConfig(), moduleKind{}, test) })
	}
}

func TestWiringTestMeasuresTheWatchdog(t *testing.T) {
	if testing.Short() {
		t.Skip("opens a store for each case")
	}
	for name, c := range map[string]struct {
		moduleKind
		works bool
	}{
		"quick":                    {moduleKind{watchdog: 50 * ms}, true},
		"slow":                     {moduleKind{watchdog: 1700 * ms}, true},
		"needs a reset":            {moduleKind{watchdog: 500 * ms, latches: true}, true},
		"closes the connection":    {moduleKind{watchdog: 500 * ms, hangsUp: true, latches: true}, true},
		"ignores reads":            {moduleKind{watchdog: 500 * ms, ignoresReads: true}, true},
		"is quicker after a close": {moduleKind{watchdog: 500 * ms, tripsOnClose: true}, true},
		"none":                     {},
		"too slow":                 {moduleKind{watchdog: time.Minute}, false},
		"misses a frozen node":     {moduleKind{tripsOnClose: true}, false},
		"misses a killed node":     {moduleKind{watchdog: 500 * ms, stopsOnClose: true}, false},
		"OK always reads as off":   {moduleKind{readsZero: true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := testConfig()
			cfg.Watchdog = 0
			cfg.PartChange = 3 * time.Second
			onRig(t, cfg, c.moduleKind, func(r *rig) {
				r.switchTo(inspection.ModeSetup)
				got, err := r.driver.Test(r.t.Context(), assayv1.WiringStep_WIRING_STEP_WATCHDOG)
				accurate := got >= c.watchdog && got <= c.watchdog*11/10+20*ms
				if (err != nil) != c.readsZero || c.works && !accurate || !c.works && got != 0 {
					r.t.Errorf("got %v (%v) for %+v", got, err, c)
				}
				r.wantLamps()
			})
		})
	}
}

func TestValidateNamesTheProblem(t *testing.T) {
	for want, change := range map[string]func(*Config){
		"<nil>":                 func(c *Config) { c.WatchdogReset = "register 0x1121=0xBECF, coil 0809 = 1" },
		"shorten the pulse":     func(c *Config) { c.Pulse = c.PartChange },
		"time to change a part": func(c *Config) { c.PartChange = 0 },
		"its own coil":          func(c *Config) { c.TriggerOutput = &c.OKOutput },
		"name a spare coil":     func(c *Config) { c.WatchdogTestOutput = &c.ReadyOutput },
		"which is an output":    func(c *Config) { c.WatchdogReset = "coil 0=1" },
		"not a valid write":     func(c *Config) { c.WatchdogReset = "register 70000=1" },
	} {
		cfg := testConfig()
		change(&cfg)
		if got := fmt.Sprint(cfg.Validate()); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}

func FuzzReadResponse(f *testing.F) {
	f.Add([]byte{0, 7, 0, 0, 0, 4, 1, readDiscreteInputs, 1, 1})
	f.Add([]byte{0, 6, 0, 0, 0, 4, 1, readDiscreteInputs, 1, 1})
	f.Add([]byte{0, 7, 0, 0, 0, 4, 1, readCoils, 1, 1})
	f.Add([]byte{0, 7, 0, 0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, response []byte) {
		sent := []byte{0, 7, 0, 0, 0, 6, 1, readDiscreteInputs, 0, 0, 0, 1}
		_, err := readResponse(bytes.NewReader(response), request{readDiscreteInputs, 0, 1}, sent)
		if err == nil && (!bytes.HasPrefix(response, sent[:4]) || response[headerSize] != readDiscreteInputs) {
			t.Errorf("% x was accepted as the response to % x", response, sent)
		}
	})
}
