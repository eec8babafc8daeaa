package iomodule

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/internal/line/arming"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	scanInterval    = 10 * time.Millisecond
	refreshInterval = 100 * time.Millisecond
)

// session is the state of one connection to the I/O module. A session ends when the connection breaks or this node
// loses the station's lease. An inspection in progress then fails, because the node could no longer notice if the part
// were swapped.
type session struct {
	*Driver
	station *arming.Station
	term    *arming.LeaseTerm
	state   atomic.Pointer[assayv1.HandshakeState]

	module    *client
	written   outputs
	lastWrite time.Time
	lastScan  time.Time
	start     debouncer
	cycle     cycle
	// wiringTest is true while a step of the wiring test runs, which must end if the station leaves setup mode.
	wiringTest bool
	// watchdogUntested is true until the watchdog has passed the test that the settings require on each connection.
	watchdogUntested bool
}

// runSession connects to the I/O module and polls it until an error occurs. It returns nil when ctx ends, or after
// running one step of a wiring test.
func (d *Driver) runSession(ctx context.Context) error {
	s := &session{Driver: d, station: d.deps.Stations.Station(d.name.Line, d.name.Station)}
	if s.station == nil {
		return errNoLease
	}
	s.term = s.station.LeaseTerm()
	s.watchdogUntested = d.cfg.WatchdogTestOutput != nil
	if err := s.dial(ctx); err != nil {
		return err
	}
	defer s.close()
	if err := s.initialize(); err != nil {
		return err
	}
	stopWatching := s.watchHandshake(ctx)
	defer stopWatching()
	tick := time.NewTicker(scanInterval)
	defer tick.Stop()
	for s.lastScan = time.Now(); ; {
		if err := s.testWatchdogIfDue(ctx); err != nil {
			return err
		}
		if err := s.scan(); err != nil {
			return err
		}
		select {
		case <-tick.C:
		case test := <-d.tests:
			s.wiringTest = true
			test(ctx, s)
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// watchHandshake starts a goroutine that keeps s.state up to date with the station's readiness and results. The
// returned function stops the goroutine.
func (s *session) watchHandshake(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		// Ignore the error. It means that the station's lease was lost, which the polling loop also detects.
		_ = s.deps.Handshakes.Watch(ctx, s.station, func(state *assayv1.HandshakeState) error {
			s.state.Store(state)
			return nil
		})
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// maxSilence returns the longest safe interval between two polls of the module. In a longer gap, the module's watchdog
// could switch the outputs off, or the operator could swap the part unnoticed.
func (s *session) maxSilence() time.Duration { return cmp.Or(s.cfg.Watchdog, s.cfg.PartChange) }

func (s *session) stalled() bool { return time.Since(s.lastScan) > s.maxSilence() }

func (s *session) dial(ctx context.Context) error {
	if !s.station.HasLease(s.term) {
		return errNoLease
	}
	conn, err := s.deps.Dial(ctx, s.cfg.Address.String())
	if err == nil {
		s.module = &client{conn: conn, unit: s.cfg.Unit, timeout: s.maxSilence()}
	}
	return err
}

// call sends a request to the module, unless this node has lost the station's lease.
func (s *session) call(r request) (bit bool, _ error) {
	if !s.station.HasLease(s.term) {
		return false, errNoLease
	}
	return s.module.call(r)
}

// initialize switches all outputs off, and resets the module's watchdog if a reset is configured. A tripped watchdog
// can block writes, so the outputs are switched off again after the reset.
func (s *session) initialize() error {
	if err := s.allOff(s.call); s.cfg.WatchdogReset == "" || err != nil && !isException(err) {
		return err
	}
	if err := s.resetWatchdog(); err != nil {
		return err
	}
	return s.allOff(s.call)
}

// resetWatchdog resets the module's watchdog, using the Modbus writes in the WatchdogReset setting. It ignores Modbus
// exceptions, because some modules refuse a reset that is not needed.
func (s *session) resetWatchdog() error {
	writes, err := parseReset(s.cfg.WatchdogReset)
	for _, w := range writes {
		if _, err := s.call(w); err != nil && !isException(err) {
			return err
		}
	}
	return err
}

// allOff switches every output off, even those that should be off already. It returns the first error.
func (s *session) allOff(call func(request) (bool, error)) (first error) {
	for _, coil := range s.cfg.allCoils() {
		_, err := call(coilWrite(coil, false))
		first = cmp.Or(first, err)
	}
	s.written = outputs{}
	s.lastWrite = time.Now()
	return first
}

// close switches the module's outputs off and disconnects. Losing the station's lease does not prevent this last write.
// A stall of this process does, because another node may have taken over the module in the meantime.
func (s *session) close() {
	if !s.stalled() {
		_ = s.allOff(s.module.call) // if this fails, the watchdog switches the outputs off
	}
	s.module.close()
	if s.cycle.inspecting() {
		s.fail("the connection ended during an inspection: inspect the part again")
	}
}

// scan reads the start input once, and updates the outputs.
func (s *session) scan() error {
	// End an expired OK pulse before reading the input. If this node dies, only the module's watchdog turns OK off.
	// Each read restarts that watchdog, so reading first could leave OK on for too long.
	if s.written[outputOK] && !time.Now().Before(s.cycle.okUntil) {
		s.cycle = cycle{}
		if err := s.write(outputOK, false); err != nil {
			return err
		}
	}
	input, err := s.call(request{readDiscreteInputs, s.cfg.StartInput, 1})
	if err != nil {
		return err
	}
	if s.stalled() {
		return errStalled
	}
	s.lastScan = time.Now()
	wanted := s.step(input, s.lastScan)
	for out := range output(len(s.cfg.coils())) {
		if wanted[out] == s.written[out] {
			continue
		}
		if err := s.write(out, wanted[out]); err != nil {
			return err
		}
	}
	s.publish(input)
	return s.refresh()
}

func (s *session) write(out output, on bool) error { return s.writeCoil(s.cfg.coils()[out], on) }

func (s *session) writeCoil(coil uint16, on bool) error {
	if s.stalled() {
		return errStalled
	}
	if out := slices.Index(s.cfg.coils(), coil); out >= 0 {
		s.written[out] = on
	}
	s.lastWrite = time.Now()
	_, err := s.call(coilWrite(coil, on))
	return err
}

// refresh checks that writes are taking effect, by reading back the Ready output. It also feeds the watchdog, which on
// some modules takes a write. That write always switches an output off, because repeating "OK on" could give one part
// two OK pulses.
func (s *session) refresh() error {
	if time.Since(s.lastWrite) < refreshInterval {
		return nil
	}
	ready, err := s.call(request{readCoils, s.cfg.ReadyOutput, 1})
	switch {
	case err != nil:
		return err
	case ready != s.written[outputReady]:
		return errors.New("the I/O module's Ready output is not as the node wrote it: " +
			"check whether the watchdog needs a reset, and that no other program writes to the module")
	case s.written[outputOK]:
		return s.write(outputNG, false)
	}
	return s.write(outputOK, false)
}

func (s *session) publish(input bool) {
	s.signals.Store(&assayv1.IoSignals{
		Connected: true,
		Start:     input,
		Starts:    s.starts,
		Ready:     s.written[outputReady],
		Ok:        s.written[outputOK],
		Ng:        s.written[outputNG],
		NgReason:  s.cycle.ngReason,
	})
}
