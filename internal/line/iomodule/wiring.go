package iomodule

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	lampTestTime = time.Second
	// connectWait is how long a wiring test waits for a connection to the I/O module. In a cluster, this includes the
	// time to acquire the station's lease.
	connectWait = 5 * time.Second
)

// ErrNotInSetup is returned when a wiring test is attempted while the station is in production.
var ErrNotInSetup = errors.New("the wiring test switches outputs on without inspecting a part: " +
	"switch the station to setup mode first")

var testedOutputs = map[assayv1.WiringStep]output{
	assayv1.WiringStep_WIRING_STEP_READY: outputReady,
	assayv1.WiringStep_WIRING_STEP_OK:    outputOK,
	assayv1.WiringStep_WIRING_STEP_NG:    outputNG,
}

// Test runs one step of the wiring test, and aborts it if the station leaves setup mode. A step either lights one
// output, or measures how long the module's watchdog takes to switch the OK output off.
//
// For the watchdog step, Test returns an upper bound on that time, or 0 if OK was still on after Config.PartChange.
func (d *Driver) Test(ctx context.Context, step assayv1.WiringStep) (watchdog time.Duration, _ error) {
	if station := d.deps.Stations.Station(d.name.Line, d.name.Station); station != nil && !station.InSetup() {
		return 0, ErrNotInSetup
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	test := func(running context.Context, s *session) {
		stop := context.AfterFunc(running, cancel)
		defer stop()
		done <- inspection.CatchPanic(func() (err error) {
			if out, isLamp := testedOutputs[step]; isLamp {
				return s.switchOn(ctx, s.cfg.coils()[out], lampTestTime)
			}
			watchdog, err = s.measureWatchdog(ctx)
			return err
		})
	}
	select {
	case d.tests <- test:
		err := <-done
		return watchdog, d.explain(err)
	case <-time.After(connectWait):
		return 0, errors.New(cmp.Or(d.Signals().GetProblem(), "another wiring test is running: wait until it ends"))
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// during calls the function `each` repeatedly for the given length of time. It stops with an error if ctx ends, the
// station leaves setup mode during a wiring test, or the lease is lost.
func (s *session) during(ctx context.Context, length time.Duration, each func() error) error {
	for end := time.Now().Add(length); ; {
		switch {
		case ctx.Err() != nil:
			return errors.New("the wiring test was interrupted: run it again")
		case s.wiringTest && !s.station.InSetup():
			return ErrNotInSetup
		case !s.station.HasLease(s.term):
			return errNoLease
		}
		s.lastScan = time.Now()
		if err := each(); err != nil || !time.Now().Before(end) {
			return err
		}
		syncutil.Sleep(ctx, scanInterval)
	}
}

// switchOn switches one output on and all others off. It repeats the write for the given time, to keep the module's
// watchdog from tripping. The output is still on when switchOn returns.
func (s *session) switchOn(ctx context.Context, coil uint16, length time.Duration) error {
	if err := s.initialize(); err != nil {
		return err
	}
	s.cycle.ngReason = ""
	return s.during(ctx, length, func() error {
		if s.wiringTest {
			defer s.publish(false)
		}
		return s.writeCoil(coil, true)
	})
}
