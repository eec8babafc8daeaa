package plc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
)

const (
	heartbeatInterval = 100 * time.Millisecond
	// silenceTimeout is how long a PLC must be silent before another host can take over, or its heartbeat counts as
	// stopped.
	silenceTimeout = 5 * time.Second
	idleTimeout    = 2 * time.Minute
)

func (s *Server) listenModbus() error {
	if s.cfg.Modbus == "" {
		return nil
	}
	for id, cfg := range s.cfg.Units {
		s.units[id] = s.newUnit(cfg)
	}
	bound, err := s.listen(s.cfg.Modbus, s.serveModbus)
	if err != nil {
		return fmt.Errorf("serve Modbus: %w: change plc.modbus.listen; port 502 needs CAP_NET_BIND_SERVICE", err)
	}
	s.modbusAddr = bound
	return nil
}

// serveModbus answers the requests of one connection in their order.
func (s *Server) serveModbus(_ context.Context, conn net.Conn, host netip.Addr) {
	for conn.SetDeadline(time.Now().Add(idleTimeout)) == nil {
		h, request, err := readMessage(conn)
		if err != nil {
			return
		}
		values, err := s.execute(host, h.Unit, request) //nolint:contextcheck // a request outlives its connection
		if writeMessage(conn, h, responsePDU(request, values, err)) != nil {
			return
		}
	}
}

// execute carries out a request PDU, and returns the registers that it reads. A refused request changes nothing.
func (s *Server) execute(host netip.Addr, unitID uint8, pdu []byte) ([]uint16, error) {
	u := s.units[unitID]
	if u == nil {
		return nil, errUnknownUnit
	}
	c, err := parseCall(pdu)
	if err != nil {
		return nil, err
	}
	var read func() []uint16
	switch {
	case c.function == readInputRegisters && c.read.within(0, InputCount):
		read = u.readInputs
	case c.function == readInputRegisters:
		return nil, errIllegalDataAddress
	case c.read.within(HoldingInputs, InputCount):
		read = u.readInputs
		c.read.address -= HoldingInputs
	case c.read.within(0, HoldingCount):
		read = u.readHolding
	default:
		return nil, errIllegalDataAddress
	}
	if !c.write.within(0, HoldingCount) {
		return nil, errIllegalDataAddress
	}
	if c.write.quantity > 0 {
		if err := u.write(host, c.write.address, c.values); err != nil {
			return nil, err
		}
	}
	return read()[c.read.address:][:c.read.quantity], nil
}

func (u *unit) readHolding() []uint16 {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.registers.holding[:])
}

func (u *unit) readInputs() []uint16 {
	name := u.station.Name()
	ready := u.server.cfg.Ready(name.Line, name.Station)
	alarms := u.server.cfg.Alarms(name.Line, name.Station)
	u.mu.Lock()
	defer u.mu.Unlock()
	in := u.registers.inputs()
	in[InputHeartbeat] = uint16(time.Since(u.server.started) / heartbeatInterval)
	in[InputAlarms] = alarms
	if ready {
		in[InputReady] = 1
	}
	return in[:]
}

// unit connects a station's registers to its requests. It outlives connections.
type unit struct {
	server  *Server
	station *arming.Station

	mu                       sync.Mutex
	registers                registers
	requests                 map[*partRequest]watchedRequest // of the slots
	numberWritten            bool                            // the request number was written since the node started
	writer                   netip.Addr
	lastWrite, lastHeartbeat time.Time
}

func (s *Server) newUnit(cfg Unit) *unit {
	u := &unit{
		server:   s,
		station:  cfg.Station,
		requests: map[*partRequest]watchedRequest{},
	}
	u.registers.format = cfg.Format
	return u
}

// watchedRequest is the request of a slot. stop ends the updates of that slot.
type watchedRequest struct {
	*arming.Request
	stop context.CancelFunc
}

func (u *unit) subject() string { return "PLC of " + u.station.Name().String() }

func (u *unit) heartbeatStopped() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return !u.lastHeartbeat.IsZero() && time.Since(u.lastHeartbeat) > silenceTimeout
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
		if time.Since(u.lastWrite) < silenceTimeout {
			problem = fmt.Sprintf(
				"%s wrote while %s controls the station: give each PLC its own unit id",
				host,
				u.writer,
			)
			return errServerDeviceBusy
		}
		u.registers.serialKnown = false
	}
	u.writer = host
	u.lastWrite = time.Now()
	before := u.registers.holding
	p := u.registers.write(address, values)
	after := u.registers.holding
	if after[HoldingHeartbeat] != before[HoldingHeartbeat] {
		u.lastHeartbeat = u.lastWrite
	}
	for old, request := range u.requests {
		if !u.registers.holds(old) {
			request.stop()
			request.Cancel()
			delete(u.requests, old)
		}
	}
	if p != nil {
		u.arm(p)
		if text := cmp.Or(p.protocolError, p.warning); text != "" {
			problem = fmt.Sprintf("request %d: %s", p.number, text)
		}
	}
	u.numberWritten = u.numberWritten || address <= HoldingRequest && address+len(values) > HoldingRequest
	// Withdraw is edge-triggered: a cyclic write may still carry an old number when that number is used again.
	if number := after[HoldingWithdraw]; number != before[HoldingWithdraw] {
		if request, found := u.requests[u.registers.byNumber(number)]; found {
			request.Withdraw()
		}
	}
	return nil
}

// submit makes the request of a part. It is called under mu.
func (u *unit) submit(p *partRequest) (*arming.Request, error) {
	req := inspection.ArmRequest{Serial: p.serial, Number: p.number}
	// Arm even with an invalid serial: the part still arrives, and its image must not be assigned to a neighbour.
	if inspection.ValidName("serial", req.Serial) != nil {
		req.Serial = ""
	}
	if !u.numberWritten {
		// After a store error the request counts as new. At worst that causes a missed trigger.
		if repeats, err := u.station.IsRepeat(u.server.ctx, req); err == nil && repeats {
			return nil, errors.New("it was made before the node started, and is not armed again: use the next number")
		}
	}
	return u.station.Arm(req)
}

// arm submits a request and keeps its slot current. It is called under mu.
func (u *unit) arm(p *partRequest) {
	request, err := u.submit(p)
	undetermined := inspection.ArmState{Phase: inspection.ArmDecided}
	if err != nil {
		p.protocolError = err.Error()
		u.registers.update(p, undetermined, false)
		return
	}
	ctx, stop := context.WithCancel(u.server.ctx)
	u.requests[p] = watchedRequest{request, stop}
	update := func(state inspection.ArmState) {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.registers.update(p, state, request.Armed())
	}
	u.server.spawn(func() {
		defer update(undetermined) // a slot that is no longer updated must not show OK
		for state := range request.States(ctx) {
			update(state)
		}
	})
}
