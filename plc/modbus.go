package plc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/simonvetter/modbus"

	"github.com/assay-vision/assay/arming"
	"github.com/assay-vision/assay/inspection"
)

const (
	heartbeatEvery = 100 * time.Millisecond
	// silence is how long a PLC may not write before another host can take over, or its heartbeat counts as stopped.
	silence     = 5 * time.Second
	idleTimeout = 2 * time.Minute
)

func (s *Server) listenModbus() error {
	if s.cfg.Modbus == "" {
		return nil
	}
	for id, station := range s.cfg.Units {
		s.units[id] = &unit{server: s, station: station, cancel: map[*part]func(){}}
	}
	server, err := modbus.NewServer(&modbus.ServerConfiguration{
		URL: "tcp://" + s.cfg.Modbus, Timeout: idleTimeout, MaxClients: maxConnections,
		Logger: slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
	}, handler{s, time.Now()})
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		return fmt.Errorf("serve Modbus: %w: change plc.modbus.listen; port 502 needs CAP_NET_BIND_SERVICE", err)
	}
	s.closers = append(s.closers, server.Stop)
	return nil
}

// handler implements modbus.RequestHandler. The library compares errors with ==, so none is wrapped.
type handler struct {
	server  *Server
	started time.Time
}

func (h handler) serve(client string, id uint8, do func(*unit, netip.Addr) error) error {
	host, allowed := h.server.admit(client)
	switch u := h.server.units[id]; {
	case !allowed || h.server.ctx.Err() != nil:
		return modbus.ErrProtocolError // closes the connection; the library has no hook at accept
	case u == nil:
		return modbus.ErrGWTargetFailedToRespond
	default:
		return h.server.guard(func() error { return do(u, host) })
	}
}

func unsupported(*unit, netip.Addr) error { return modbus.ErrIllegalFunction }

func (h handler) HandleCoils(r *modbus.CoilsRequest) ([]bool, error) {
	return nil, h.serve(r.ClientAddr, r.UnitId, unsupported)
}

func (h handler) HandleDiscreteInputs(r *modbus.DiscreteInputsRequest) ([]bool, error) {
	return nil, h.serve(r.ClientAddr, r.UnitId, unsupported)
}

func (h handler) HandleHoldingRegisters(r *modbus.HoldingRegistersRequest) (values []uint16, err error) {
	err = h.serve(r.ClientAddr, r.UnitId, func(u *unit, host netip.Addr) error {
		if int(r.Addr)+int(r.Quantity) > HoldingCount {
			return modbus.ErrIllegalDataAddress
		}
		if r.IsWrite {
			return u.write(host, int(r.Addr), r.Args)
		}
		u.mu.Lock()
		defer u.mu.Unlock()
		values = slices.Clone(u.registers.holding[r.Addr:][:r.Quantity])
		return nil
	})
	return values, err
}

func (h handler) HandleInputRegisters(r *modbus.InputRegistersRequest) (values []uint16, err error) {
	err = h.serve(r.ClientAddr, r.UnitId, func(u *unit, _ netip.Addr) error {
		if int(r.Addr)+int(r.Quantity) > InputCount {
			return modbus.ErrIllegalDataAddress
		}
		name, cfg := u.station.Name(), &h.server.cfg
		ready, alarms := cfg.Ready(name.Line, name.Station), cfg.Alarms(name.Line, name.Station)
		u.mu.Lock()
		defer u.mu.Unlock()
		in := u.registers.inputs()
		in[InputHeartbeat], in[InputAlarms] = uint16(time.Since(h.started)/heartbeatEvery), alarms
		if ready {
			in[InputReady] = 1
		}
		values = in[r.Addr:][:r.Quantity]
		return nil
	})
	return values, err
}

// unit connects a station's registers to its requests. It outlives connections.
type unit struct {
	server  *Server
	station *arming.Station

	mu               sync.Mutex
	registers        registers
	cancel           map[*part]func() // of the requests in the slots
	writer           netip.Addr
	wrote, heartbeat time.Time
}

func (u *unit) subject() string { return "PLC of " + u.station.Name().String() }

func (u *unit) heartbeatStopped() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return !u.heartbeat.IsZero() && time.Since(u.heartbeat) > silence
}

func (u *unit) write(host netip.Addr, address int, values []uint16) (err error) {
	var problem string
	defer func() { // outside mu
		if problem != "" {
			u.server.warn(u.subject(), problem)
		}
	}()
	u.mu.Lock()
	defer u.mu.Unlock()
	if host != u.writer {
		if time.Since(u.wrote) < silence {
			problem = fmt.Sprintf("%s wrote while %s controls the station: give each PLC its own unit id", host, u.writer)
			return modbus.ErrServerDeviceBusy
		}
		u.registers.serialKnown = false
	}
	u.writer, u.wrote = host, time.Now()
	heartbeat := u.registers.holding[HoldingHeartbeat]
	p := u.registers.write(address, values)
	if u.registers.holding[HoldingHeartbeat] != heartbeat {
		u.heartbeat = u.wrote
	}
	for old, cancel := range u.cancel {
		if !u.registers.holds(old) {
			cancel()
			delete(u.cancel, old)
		}
	}
	if p == nil {
		return nil
	}
	if u.arm(p); p.misuse != "" {
		problem = fmt.Sprintf("request %d: %s", p.number, p.misuse)
	}
	return nil
}

// arm submits a request and keeps its slot current. It is called under mu.
func (u *unit) arm(p *part) {
	request, err := u.station.Arm(p.serial, 0)
	if errors.Is(err, inspection.ErrInvalid) { // the part still comes, and its image must not go to a neighbour
		request, err = u.station.Arm("", 0)
	}
	undetermined := inspection.ArmState{Phase: inspection.ArmDecided}
	if err != nil {
		p.misuse = err.Error()
		u.registers.update(p, undetermined, false)
		return
	}
	u.registers.update(p, inspection.ArmState{}, request.Armed())
	ctx, stop := context.WithCancel(u.server.ctx)
	u.cancel[p] = func() { stop(); request.Cancel() }
	update := func(state inspection.ArmState) {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.registers.update(p, state, request.Armed())
	}
	u.server.spawn(func() {
		defer update(undetermined) // a slot that nobody keeps current must not say OK
		for state := range request.States(ctx) {
			update(state)
		}
	})
}
