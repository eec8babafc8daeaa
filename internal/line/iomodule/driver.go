package iomodule

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/control"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const reconnectInterval = 250 * time.Millisecond

var (
	errNoLease = errors.New("the I/O module is not driven, because this node does not run the station: " +
		"if this lasts, connect the station's camera and see assay status")
	errStalled = errors.New("the node did not poll the I/O module within the watchdog time: " +
		"reduce the computer's load, or lengthen the watchdog time")
)

// Deps contains the dependencies of a Driver. All fields are required.
type Deps struct {
	Stations   *arming.Stations
	Handshakes control.Handshakes
	Dial       func(ctx context.Context, address string) (net.Conn, error) // DialTCP, except in tests
}

// Driver operates one station's I/O module while this node has the station's lease. It is safe for concurrent use.
type Driver struct {
	name    arming.Name
	cfg     Config
	deps    Deps
	tests   chan func(context.Context, *session)
	signals atomic.Pointer[assayv1.IoSignals]

	// Only the goroutine of Run uses the following fields.
	starts uint32
	// watchdogFailed is true if the watchdog failed its test on the previous connection.
	watchdogFailed bool
	// pausedUntil is when the Ready output may come on again after an aborted inspection. The pause keeps a late image
	// from being assigned to the next part.
	pausedUntil time.Time
}

// New returns a Driver, which connects when Run is called. cfg must be valid.
func New(name arming.Name, cfg Config, deps Deps) *Driver {
	d := &Driver{name: name, cfg: cfg, deps: deps, tests: make(chan func(context.Context, *session))}
	d.signals.Store(Connecting())
	return d
}

// Connecting returns the status to show for an I/O module until the first connection attempt has finished.
func Connecting() *assayv1.IoSignals {
	return &assayv1.IoSignals{Problem: "the node is connecting to the I/O module"}
}

// Signals returns the module's latest connection status, inputs and outputs. It does not block. The caller must not
// modify the result.
func (d *Driver) Signals() *assayv1.IoSignals { return d.signals.Load() }

// Run drives the module and reconnects after errors. When ctx ends, Run switches the outputs off and returns.
func (d *Driver) Run(ctx context.Context) {
	for ctx.Err() == nil {
		err := inspection.CatchPanic(func() error { return d.runSession(ctx) })
		if err == nil {
			continue
		}
		problem := d.explain(err).Error()
		if d.Signals().GetConnected() && !errors.Is(err, errNoLease) {
			d.warn(problem)
		}
		d.signals.Store(&assayv1.IoSignals{Problem: problem, Starts: d.starts})
		syncutil.Sleep(ctx, reconnectInterval)
	}
}

func (d *Driver) warn(text string) {
	problem := inspection.Problemf("IO_MODULE_FAULT", "%s", text).With("station", d.name)
	d.deps.Handshakes.Warn("I/O module of "+d.name.String(), problem)
}

// explain adds troubleshooting advice to a network or Modbus error.
func (d *Driver) explain(err error) error {
	switch {
	case isException(err):
		return fmt.Errorf("%w: look in the module's manual for the unit id, the addresses (counted from 0), "+
			"and whether the watchdog needs a reset", err)
	case errors.As(err, new(net.Error)), errors.Is(err, io.EOF), errors.Is(err, errMalformed):
		return fmt.Errorf("the I/O module at %s does not answer (%w): check its power, cable and address",
			d.cfg.Address, err)
	}
	return err
}
