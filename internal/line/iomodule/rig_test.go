package iomodule

import (
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming/armingtest"
	"github.com/assay-vision/assay/internal/line/control"
	"github.com/assay-vision/assay/internal/line/plc"
)

const ms = time.Millisecond

// moduleKind describes how a simulated module's watchdog behaves.
type moduleKind struct {
	// watchdog is how long the module waits without hearing from the node before it switches its outputs off. 0
	// disables the watchdog.
	watchdog time.Duration
	// latches makes the module refuse requests after its watchdog fires, until any register is written.
	latches      bool
	hangsUp      bool // hangsUp makes the module close the connection when its watchdog fires.
	ignoresReads bool // only writes restart the watchdog
	stopsOnClose bool // the watchdog runs only while a client is connected
	tripsOnClose bool
	wholeSeconds bool // the watchdog trips only when the module's clock begins a new second
	keepsNG      bool // the safe state of NG is its last value
	readsZero    bool // readsZero makes the module report every output as off, whatever was written.
}

// rig tests a Driver in virtual time, with a simulated I/O module but a real station and store. The constants outputOK,
// outputNG and so on double as the module's coil addresses.
type rig struct {
	*armingtest.Line
	t      *testing.T
	cfg    Config
	kind   moduleKind
	driver *Driver
	stop   func()

	mu    sync.Mutex
	coils outputs
	// onRise is called, with mu held, whenever an output goes on. A software camera trigger is reported as
	// outputTrigger.
	onRise      func(output)
	pedal       bool
	tripped     bool
	unplugged   bool
	frozenUntil time.Time
	conn        net.Conn
	requests    []request // requests lists the Modbus requests received on the latest connection.
	timer       *time.Timer
}

func testConfig() Config {
	return Config{
		OKOutput:    uint16(outputOK),
		NGOutput:    uint16(outputNG),
		ReadyOutput: uint16(outputReady),
		Debounce:    DefaultDebounce,
		Pulse:       300 * ms,
		Watchdog:    420 * ms,
		PartChange:  750 * ms,
		Timeout:     time.Second,
	}
}

func onRig(t *testing.T, cfg Config, kind moduleKind, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{Line: armingtest.New(t), t: t, cfg: cfg, kind: kind, onRise: func(output) {}}
		if kind.latches {
			r.cfg.WatchdogReset = "register 0x1003=1"
		}
		r.timer = time.AfterFunc(time.Hour, func() { r.locked(r.trip) })
		r.Cluster = &armingtest.Cluster{}
		r.must(r.Cluster.Take(t.Context(), "l", "s"))
		r.startNode()
		defer func() { r.stop() }()
		time.Sleep(time.Second)
		test(r)
	})
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *rig) lamps() (on outputs) {
	r.locked(func() { on = r.coils })
	return on
}

func (r *rig) switchTo(mode inspection.Mode) {
	r.must(r.ChangeMode(r.t.Context(), inspection.ModeChange{Line: "l", Station: "s", Mode: mode, Reason: "a test"}))
}

func (r *rig) startNode() {
	r.Restart(2 * time.Second)
	router := &control.Router{Trigger: func(context.Context, string, string) error {
		r.locked(func() { r.onRise(outputTrigger) })
		return nil
	}}
	server := plc.New(plc.Config{Router: router, Plant: &armingtest.Plant{}}, slog.New(slog.DiscardHandler))
	r.driver = New(r.Station.Name(), r.cfg, Deps{Stations: r.Stations, Handshakes: server, Dial: r.dial})
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() { r.driver.Run(ctx) })
	r.stop = func() {
		cancel()
		running.Wait()
		server.Close()
	}
}

// freezableConn simulates a frozen node by withholding the result of a read that has already succeeded.
type freezableConn struct {
	net.Conn
	rig *rig
}

func (c freezableConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	var until time.Time
	c.rig.locked(func() { until = c.rig.frozenUntil })
	if n != headerSize {
		time.Sleep(time.Until(until))
	}
	return n, err
}

func (r *rig) dial(context.Context, string) (net.Conn, error) {
	node, module := net.Pipe()
	r.locked(func() {
		r.conn = module
		r.requests = nil
	})
	go r.serve(module)
	return freezableConn{node, r}, nil
}

func (r *rig) serve(conn net.Conn) {
	defer r.locked(func() {
		if r.kind.stopsOnClose {
			r.timer.Stop()
		}
		if r.kind.tripsOnClose {
			r.trip()
		}
	})
	for {
		message := make([]byte, headerSize+requestSize)
		if _, err := io.ReadFull(conn, message); err != nil {
			return
		}
		if pdu := r.respond(message[headerSize:]); pdu != nil {
			message[5] = byte(1 + len(pdu))
			conn.Write(append(message[:headerSize], pdu...))
		}
	}
}

func (r *rig) trip() {
	r.coils = outputs{outputNG: r.kind.keepsNG && r.coils[outputNG]}
	r.tripped = r.kind.latches
	if r.kind.hangsUp {
		r.conn.Close()
	}
}

func (r *rig) respond(pdu []byte) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.unplugged {
		return nil
	}
	req := request{pdu[0], binary.BigEndian.Uint16(pdu[1:]), binary.BigEndian.Uint16(pdu[3:])}
	r.requests = append(r.requests, req)
	if r.kind.watchdog > 0 && (!r.kind.ignoresReads || req.function == writeSingleCoil) {
		// Add a nanosecond, so that the watchdog never fires at the same instant as a request arrives.
		trips := time.Now().Add(r.kind.watchdog)
		if r.kind.wholeSeconds {
			trips = trips.Truncate(time.Second)
		}
		r.timer.Reset(time.Until(trips) + time.Nanosecond)
	}
	bit := func(on bool) []byte { return []byte{req.function, 1, map[bool]byte{true: 1}[on]} }
	switch {
	case req.function == writeSingleRegister:
		r.tripped = false
	case r.tripped:
		const deviceFailure = 4
		return []byte{req.function | exceptionFlag, deviceFailure}
	case req.function == readDiscreteInputs:
		return bit(r.pedal)
	case req.function == readCoils:
		return bit(r.coils[req.address] && !r.kind.readsZero)
	default:
		if req.value == coilOn && !r.coils[req.address] {
			r.onRise(output(req.address))
		}
		r.coils[req.address] = req.value == coilOn
	}
	return pdu
}

// movePedal presses or releases the pedal, with contact bounce. It then waits until the debounce time has passed.
func (r *rig) movePedal(down bool) {
	for _, level := range []bool{down, !down, down} {
		r.locked(func() { r.pedal = level })
		time.Sleep(13 * ms)
	}
	time.Sleep(40 * ms)
}
