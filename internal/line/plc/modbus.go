package plc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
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
	bound, err := s.listen(s.cfg.Modbus, s.serveModbus)
	if err != nil {
		return fmt.Errorf("serve Modbus: %w: change plc.modbus.listen; port 502 needs CAP_NET_BIND_SERVICE", err)
	}
	s.modbusAddr = bound
	return nil
}

// serveModbus answers the requests of one connection in their order.
func (s *Server) serveModbus(ctx context.Context, conn net.Conn, host netip.Addr) {
	for conn.SetDeadline(time.Now().Add(idleTimeout)) == nil {
		h, request, err := readMessage(conn)
		if err != nil {
			return
		}
		if writeMessage(conn, h, s.respond(ctx, host, h.Unit, request)) != nil {
			return
		}
	}
}

// execute carries out a request PDU, and returns the registers that it reads. A refused request changes nothing.
func (u *unit) execute(from origin, pdu []byte) ([]uint16, error) {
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
		if err := u.write(from, c.write.address, c.values); err != nil {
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
	if u.station.InSetup() { // the slots follow only at their next recheck
		revokeOK(&in)
	}
	in[InputHeartbeat] = uint16(time.Since(u.server.started) / heartbeatInterval)
	in[InputAlarms] = alarms
	if ready {
		in[InputReady] = 1
	}
	return in[:]
}

// unit connects a station's registers to its requests. It outlives connections, and lasts for one term.
type unit struct {
	server  *Server
	station *arming.Station
	term    *arming.Term // nil: the station has no holder, so the slots are empty and writes are refused

	mu                       sync.Mutex
	registers                registers
	requests                 map[*partRequest]watchedRequest // of the slots
	numberWritten            bool                            // the request number was written in this term
	writer                   netip.Addr
	via                      string // the node that forwarded the last request
	lastWrite, lastHeartbeat time.Time
}

// unitOf returns the registers of a station's current term.
func (s *Server) unitOf(station *arming.Station) *unit {
	s.mu.Lock()
	defer s.mu.Unlock()
	term := station.Term()
	u := s.units[station]
	if u == nil || u.term != term {
		u = &unit{
			server:   s,
			station:  station,
			term:     term,
			requests: map[*partRequest]watchedRequest{},
		}
		s.units[station] = u
	}
	return u
}

// watchedRequest is the request of a slot. stop ends the updates of that slot.
type watchedRequest struct {
	*arming.Request
	stop context.CancelFunc
}

// ModbusLink describes the PLC that has written a station's registers in this term, or returns nil.
func (s *Server) ModbusLink(station *arming.Station) *assayv1.ModbusLink {
	u := s.unitOf(station)
	name := station.Name()
	link := &assayv1.ModbusLink{HeartbeatStopped: u.heartbeatStopped(), Ready: s.cfg.Ready(name.Line, name.Station)}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.lastWrite.IsZero() {
		return nil
	}
	link.Host = u.writer.String()
	link.SilentFor = proto.FromDuration(time.Since(u.lastWrite))
	return link
}

func (u *unit) subject() string { return "PLC of " + u.station.Name().String() }

func (u *unit) heartbeatStopped() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return !u.lastHeartbeat.IsZero() && time.Since(u.lastHeartbeat) > silenceTimeout
}

func (u *unit) write(from origin, address int, values []uint16) (err error) {
	if u.term == nil {
		return errTargetFailed
	}
	var problem string
	defer func() { // outside mu
		if problem != "" {
			u.server.warn(u.subject(), problem)
		}
	}()
	u.mu.Lock()
	defer u.mu.Unlock()
	if problem = u.admit(from, address, values); problem != "" {
		return errServerDeviceBusy
	}
	previous := u.registers.last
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
		if previous == nil || p.number != previous.number%math.MaxUint16+1 {
			u.station.NoteAbsence() // the numbers in between went elsewhere
		}
		u.via = from.via
		u.arm(p)
		if text := cmp.Or(p.protocolError, p.warning); text != "" {
			problem = fmt.Sprintf("request %d: %s", p.number, text)
		}
	}
	u.numberWritten = u.numberWritten || writesNumber(address, values)
	// Withdraw is edge-triggered: a cyclic write may still carry an old number when that number is used again.
	if number := after[HoldingWithdraw]; number != before[HoldingWithdraw] {
		if request, found := u.requests[u.registers.byNumber(number)]; found {
			request.Withdraw()
		}
	}
	return nil
}

// admit makes the sender of a write the unit's writer, or returns why not. It is called under mu.
func (u *unit) admit(from origin, address int, values []uint16) (problem string) {
	if u.isStale(from, address, values) {
		return fmt.Sprintf("request %d came by another node after request %d, and is ignored: "+
			"write 0 when the PLC starts", values[HoldingRequest-address], u.registers.last.number)
	}
	if from.host != u.writer {
		if time.Since(u.lastWrite) < silenceTimeout {
			return fmt.Sprintf("%s wrote while %s controls the station: give each PLC its own unit id",
				from.host, u.writer)
		}
		u.registers.serialKnown = false
	}
	u.writer = from.host
	u.registers.format = from.format
	return ""
}

// submit makes the request of a part. It is called under mu.
func (u *unit) submit(p *partRequest) (*arming.Request, error) {
	req := inspection.ArmRequest{Serial: p.serial, Number: p.number}
	// Arm even with an invalid serial: the part still arrives, and its image must not be assigned to a neighbour.
	if inspection.ValidName("serial", req.Serial) != nil {
		req.Serial = ""
	}
	if !u.numberWritten && u.term.Abrupt {
		return nil, errors.New(
			"it may have been made before this node took over, and is not armed: use the next number",
		)
	}
	if !u.numberWritten {
		// After a store error the request counts as new. At worst that causes a missed trigger.
		if repeats, err := u.station.IsRepeat(u.server.ctx, req); err == nil && repeats {
			return nil, errors.New(
				"it was made before the node started or took over, and is not armed again: use the next number",
			)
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
	ctx, stop := u.term.Bind(u.server.ctx)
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
