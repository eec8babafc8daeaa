package iomodule

import (
	"cmp"
	"context"
	"fmt"
	"time"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// firstSilence is the initial guess when measuring the module's watchdog time.
	firstSilence = 160 * time.Millisecond
	// coarseTick is the resolution of the clock in modules that count whole seconds. Their watchdog time varies by this
	// much, depending on when within a second the last request arrived.
	coarseTick = time.Second
	// timerJitter is how much the watchdog time of a module with a fine clock may vary.
	timerJitter = 100 * time.Millisecond

	testingWatchdog = "the node is testing the watchdog of the I/O module: wait for Ready"
)

// testWatchdogIfDue checks once for each connection that the watchdog still works, because some modules forget it when
// they lose power. The test waits until the station is in production, so that it never blocks the wiring test.
func (s *session) testWatchdogIfDue(ctx context.Context) error {
	if !s.watchdogUntested || s.station.InSetup() || s.cfg.WatchdogProblem() != "" {
		return nil
	}
	if s.cycle.inspecting() {
		s.fail("the station went live during an inspection: inspect the part again")
	}
	if !s.watchdogFailed { // otherwise, keep showing the failure while the test is repeated
		s.signals.Store(&assayv1.IoSignals{Problem: testingWatchdog, Starts: s.starts})
	}
	err := s.testWatchdog(ctx, min(s.cfg.Watchdog+coarseTick, s.cfg.PartChange-s.cfg.Pulse))
	if s.watchdogFailed = err != nil; err != nil {
		return err
	}
	s.watchdogUntested = false
	s.start = debouncer{} // a pedal that went down during the silence starts nothing
	s.lastScan = time.Now()
	return s.initialize()
}

// testWatchdog returns an error unless the watchdog switches Config.WatchdogTestOutput off within the given silence.
func (s *session) testWatchdog(ctx context.Context, silence time.Duration) error {
	coil := *s.cfg.WatchdogTestOutput
	connection := s.module
	took, dropped, err := s.trySilence(ctx, coil, silence, false)
	// Some watchdogs also close the connection. A module that has restarted looks just the same, so ask for a repeat.
	if err == nil && dropped && s.module != connection {
		took, dropped, err = s.trySilence(ctx, coil, silence, false)
	}
	switch {
	case err != nil:
		return err
	case !dropped:
		return fmt.Errorf("the watchdog of the I/O module did not switch coil %d off within %v: enable the watchdog, "+
			"save that setting so that it survives a power cut, and make off the coil's safe state", coil, silence)
	case took > silence+coarseTick: // after so long a silence, a much slower watchdog would have passed too
		return errStalled
	}
	return nil
}

// measureWatchdog returns an upper bound on the time after which the watchdog switches OK off, or 0 if OK stays on. It
// also checks that the watchdog switches Config.WatchdogTestOutput off.
func (s *session) measureWatchdog(ctx context.Context) (time.Duration, error) {
	above, watchdog, err := s.searchWatchdog(ctx)
	if watchdog == 0 {
		return 0, err
	}
	coarse, err := s.hasCoarseClock(ctx, above, watchdog)
	if coarse {
		watchdog += coarseTick
	}
	if err == nil && s.cfg.WatchdogTestOutput != nil {
		err = s.testWatchdog(ctx, watchdog+coarseTick)
	}
	return watchdog, err
}

// hasCoarseClock reports whether the watchdog time can lie outside the range from `above` to `upTo`, which the search
// has found. It begins silences at two points of a second that are half a second apart. If the module counts whole
// seconds, the two watchdog times then differ by half a second, so they cannot both lie within a narrower range.
func (s *session) hasCoarseClock(ctx context.Context, above, upTo time.Duration) (bool, error) {
	short, long := max(above-timerJitter, 0), upTo+timerJitter
	if long-short >= coarseTick/2 {
		return true, nil // the search was too imprecise to tell
	}
	origin := time.Now()
	for _, phase := range []time.Duration{0, coarseTick / 2} {
		for _, silence := range []time.Duration{short, long} {
			if err := s.switchOn(ctx, s.cfg.OKOutput, coarseTick-(time.Since(origin)+phase)%coarseTick); err != nil {
				return false, err
			}
			took, dropped, err := s.trySilence(ctx, s.cfg.OKOutput, silence, false)
			if err != nil || dropped && took < above || !dropped && silence == long {
				return true, err
			}
		}
	}
	return false, nil
}

// searchWatchdog measures the I/O module's watchdog timeout, after which the module switches its OK output off. It
// cannot poll the output, because every request resets the watchdog. So it pauses, doubling the pause until the
// watchdog trips, and then narrows the timeout down by binary search. The timeout is longer than `above`, and at most
// `upTo`. Both are 0 after an error, or if OK stays on.
func (s *session) searchWatchdog(ctx context.Context) (above, upTo time.Duration, _ error) {
	var tooShort, enough time.Duration
	silence := min(firstSilence, s.cfg.PartChange)
	// A frozen node leaves its connection open, whereas a killed node closes it. Measure the watchdog's timeout in both
	// cases. Only the longer timeout matters, so the second search starts where the first ended.
	for _, disconnect := range []bool{false, true} {
		var measured time.Duration
		for enough = 0; enough == 0 || enough-tooShort > max(enough/16, scanInterval); {
			took, dropped, err := s.trySilence(ctx, s.cfg.OKOutput, silence, disconnect)
			switch {
			case err != nil, !dropped && silence >= s.cfg.PartChange:
				return 0, 0, err
			case dropped:
				enough = silence
				measured = min(took, cmp.Or(measured, took))
			default:
				tooShort = silence
			}
			silence = min(2*silence, s.cfg.PartChange)
			if enough > 0 {
				silence = (tooShort + enough) / 2
			}
		}
		if !disconnect {
			above = tooShort
		}
		silence = measured
		tooShort = measured
	}
	return above, silence.Truncate(scanInterval) + scanInterval, nil
}

// trySilence switches a coil on, sends nothing for the given time, and reports whether the module's watchdog has
// switched it off. took is an upper bound on the silence that the module saw, because it includes the requests before
// and after.
func (s *session) trySilence(
	ctx context.Context,
	coil uint16,
	silence time.Duration,
	disconnect bool,
) (took time.Duration, dropped bool, _ error) {
	read := request{readCoils, coil, 1}
	if err := s.switchOn(ctx, coil, refreshInterval); err != nil {
		return 0, false, err
	}
	began := s.lastWrite
	if on, err := s.call(read); err != nil || !on {
		return 0, false, cmp.Or(err, fmt.Errorf("coil %d reads as off although the node has switched it on: "+
			"check its address, and whether the watchdog needs a reset", coil))
	}
	if disconnect {
		s.module.close()
	}
	aborted := s.during(ctx, silence, func() error { return nil })
	on, err := s.call(read)
	if err != nil && !isException(err) {
		// The connection was closed, either above or by the module's watchdog. Reconnect even if ctx is cancelled,
		// because the coil may still need to be switched off.
		if err = s.dial(context.WithoutCancel(ctx)); err == nil {
			on, err = s.call(read)
		}
	}
	if isException(err) && s.resetWatchdog() == nil { // some modules refuse all requests after the watchdog has tripped
		on, err = s.call(read)
	}
	return time.Since(began), !on, cmp.Or(aborted, err)
}
