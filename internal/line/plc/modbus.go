package plc

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/plcdata"
)

const idleTimeout = 2 * time.Minute

// serveModbus answers the requests of one connection in their order.
func (s *Server) serveModbus(ctx context.Context, conn *connection) {
	for conn.SetDeadline(time.Now().Add(idleTimeout)) == nil {
		h, request, err := readMessage(conn)
		if err != nil {
			return
		}
		conn.addCalls(1)
		response := s.respond(ctx, conn, h.Unit, request)
		// A successful response echoes the request's function code. A Modbus exception does not.
		accepted := response[0] == request[0]
		if c, _ := parseCall(request); accepted && c.write.quantity > 0 {
			conn.markController(h.Unit)
		}
		if writeMessage(conn, h, response) != nil {
			return
		}
		conn.addCalls(-1)
	}
}

// execute carries out a Modbus request, and returns the values of any registers that the request reads. A refused
// request changes nothing.
func (u *unit) execute(from origin, pdu []byte) ([]uint16, error) {
	c, err := parseCall(pdu)
	if err != nil {
		return nil, err
	}
	var read func() []uint16
	inputs := func() []uint16 { return u.readInputs(from.format) }
	switch {
	case c.function == readInputRegisters && c.read.within(0, InputCount):
		read = inputs
	case c.function == readInputRegisters:
		return nil, errIllegalDataAddress
	case c.read.within(HoldingInputs, InputCount):
		read = inputs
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

func (u *unit) readInputs(format plcdata.StringFormat) []uint16 {
	u.mu.Lock()
	defer u.mu.Unlock()
	v := u.view()
	in := u.registers.inputs(format, v.setup)
	in[InputHeartbeat] = u.heartbeat()
	in[InputAlarms] = v.alarms
	if v.ready {
		in[InputReady] = 1
	}
	in[InputRecipe] = v.recipeNumber
	selection := u.describe(u.selections.modbus.last)
	in[InputSelection] = uint16(selection.GetNumber())
	in[InputSelectionStatus] = uint16(selection.GetStatus())
	return in[:]
}

// write stores values in the holding registers, and executes any commands that they encode.
func (u *unit) write(from origin, address int, values []uint16) error {
	if u.term == nil {
		return errTargetFailed
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	request, requests := written(HoldingRequest, address, values)
	selection, selects := written(HoldingSelection, address, values)
	if err := u.admit(from, request, selection); err != nil {
		u.warn(notServed(u.station.Name(), err))
		return errServerDeviceBusy
	}
	r := &u.registers
	r.format = from.format
	previous := r.last
	before := r.holding
	p := r.write(address, values)
	if r.holding[HoldingHeartbeat] != before[HoldingHeartbeat] {
		u.lastHeartbeat = u.lastWrite
	}
	// One Modbus write can both select a product and request an inspection. Select the product first, so that the
	// inspection uses it.
	switch {
	case selection != 0:
		u.choose(&u.selections.modbus, r.choice(), plcActor(from.host), from.via)
	case selects:
		u.selections.modbus.reset()
	}
	u.dropReplaced()
	if p != nil {
		u.start(from, p, previous)
	} else if r.last != previous {
		u.changed.Notify()
	}
	u.numberWritten = u.numberWritten || requests
	// React only to a change of the withdraw register, because a PLC may rewrite the register in every cycle. An old
	// value could otherwise withdraw a new request that has the same number.
	if number := r.holding[HoldingWithdraw]; number != before[HoldingWithdraw] {
		u.withdraw(r.byNumber(number))
	}
	return nil
}

const plcPrefix = "PLC "

// plcActor identifies a PLC client by its address, because the PLC ports have no login.
func plcActor(host netip.Addr) inspection.Actor {
	return inspection.Actor{Name: plcPrefix + host.String(), Role: inspection.RoleAnonymous, From: host.String()}
}
